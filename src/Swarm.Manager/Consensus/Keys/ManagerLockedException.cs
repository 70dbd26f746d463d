// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>The keys of this manager are encrypted, and the unlock key is missing or wrong. No file is damaged.</summary>
public sealed class ManagerLockedException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="file">The path of the encrypted key file.</param>
    /// <param name="isKeyWrong">True if a wrong key was given. False if no key was given.</param>
    public ManagerLockedException(string file, bool isKeyWrong)
        : base(
            isKeyWrong
                ? $"this manager is locked, and the given unlock key cannot decrypt {file}. Use the unlock key that was valid when this "
                    + "manager last ran. If the key was changed since then, use the previous key. If no key works, the file was changed: "
                    + "restore it from a backup"
                : $"this manager is locked: {file} is encrypted. Start it with the unlock key "
                    + "(--unlock-key SWMKEY-1-… or --unlock-key-file FILE, in C#: SwarmNodeOptions.Storage.UnlockKey). "
                    + "To get the key, run 'swarmctl cluster unlock-key default' on a running manager"
        )
    {
        File = file;
        IsKeyWrong = isKeyWrong;
    }

    /// <summary>Creates the exception without a message.</summary>
    public ManagerLockedException() { }

    /// <summary>Creates the exception with a message.</summary>
    public ManagerLockedException(string message)
        : base(message) { }

    /// <summary>Creates the exception with a message and a cause.</summary>
    public ManagerLockedException(string message, Exception innerException)
        : base(message, innerException) { }

    /// <summary>The path of the encrypted key file.</summary>
    public string File { get; } = "";

    /// <summary>True if a wrong key was given. False if no key was given.</summary>
    public bool IsKeyWrong { get; }
}
