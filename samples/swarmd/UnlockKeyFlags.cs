// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Unix;

namespace Swarmd;

/// <summary>The swarmd options that supply a locked manager's unlock key.</summary>
internal static class UnlockKeyFlags
{
    private static readonly Option<string> Key = new("--unlock-key")
    {
        Description =
            "Unlock key for a locked manager (SWMKEY-1-…). To get it, run 'swarmctl cluster unlock-key default' on another manager",
        DefaultValueFactory = static _ => "",
    };

    private static readonly Option<string> KeyFile = new("--unlock-key-file")
    {
        Description =
            "File containing the unlock key, for unattended starts. Keep it on an in-memory file system such as /run. A missing file is "
            + "ignored",
        DefaultValueFactory = static _ => "",
    };

    /// <summary>Gets all options.</summary>
    public static Option[] All => [Key, KeyFile];

    /// <summary>Reads the unlock key.</summary>
    /// <param name="parsed">The command line.</param>
    /// <returns>The key, or an empty string if there is none.</returns>
    /// <exception cref="SwarmException">The file cannot be read.</exception>
    public static string Read(ParseResult parsed)
    {
        string key = parsed.GetValue(Key)!;
        string path = parsed.GetValue(KeyFile)!;

        // A missing file is not an error: a reboot can remove it, and only locked managers need a key.
        if (key.Length > 0 || !Path.Exists(path))
        {
            return key;
        }

        try
        {
            return UserFiles.ReadText(path).Trim();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            string problem = Directory.Exists(path) ? "it is a directory" : e.Message.TrimEnd('.');
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"--unlock-key-file '{path}' must be a readable file: {problem}.",
                e
            );
        }
    }

    /// <summary>Starts the node. If it is locked and the key file is missing, throws an error that names the file.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="start">Starts the node.</param>
    /// <returns>A task that completes when the node has started.</returns>
    /// <exception cref="SwarmException">The node cannot start.</exception>
    public static async Task ExplainLockAsync(ParseResult parsed, Func<Task> start)
    {
        string path = parsed.GetValue(KeyFile)!;
        try
        {
            await start();
        }
        catch (SwarmException e)
            when (e.InnerException is ManagerLockedException { IsKeyWrong: false } && path.Length > 0 && !Path.Exists(path))
        {
            throw new SwarmException(
                e.Code,
                $"this manager is locked, and {path} does not exist. Write the unlock key to this file and restart the manager. To get "
                    + "the key, run 'swarmctl cluster unlock-key default' on a running manager",
                e
            );
        }
    }
}
