// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// The exception that is thrown when a manager's keys are encrypted and the unlock key is missing or wrong. It does not indicate
/// corruption.
/// </summary>
public sealed class ManagerLockedException : Exception
{
    /// <summary>Initializes a new instance for the specified key file.</summary>
    /// <param name="file">The path of the encrypted key file.</param>
    /// <param name="isKeyWrong">True if the wrong key was supplied; false if none was.</param>
    public ManagerLockedException(string file, bool isKeyWrong)
        : base(
            isKeyWrong
                ? $"this manager is locked, and the unlock key provided cannot decrypt {file}. "
                    + "Use the unlock key that was valid when this manager last ran. "
                    + "If the key has been rotated since then, use the previous key. If no key works, the file has been modified: "
                    + "restore it from a backup"
                : $"this manager is locked: {file} is encrypted. Start it with the unlock key "
                    + "(--unlock-key SWMKEY-1-… or --unlock-key-file FILE, in C#: SwarmNodeOptions.Storage.UnlockKey). "
                    + "To get the key, run 'swarmctl cluster unlock-key default' on a running manager (in C#: Clusters.GetUnlockKeyAsync)"
        )
    {
        File = file;
        IsKeyWrong = isKeyWrong;
    }

    /// <summary>Initializes a new instance with a default message.</summary>
    public ManagerLockedException() { }

    /// <summary>Initializes a new instance with the specified message.</summary>
    public ManagerLockedException(string message)
        : base(message) { }

    /// <summary>Initializes a new instance with the specified message and inner exception.</summary>
    public ManagerLockedException(string message, Exception innerException)
        : base(message, innerException) { }

    /// <summary>Gets the path to the encrypted key file.</summary>
    public string File { get; } = "";

    /// <summary>Gets whether the unlock key was wrong rather than missing.</summary>
    public bool IsKeyWrong { get; }
}
