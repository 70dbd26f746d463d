// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Raft;

namespace Swarm.Samples.RaftTool.Commands;

/// <summary>The <c>swarm-rafttool dump-snapshot</c> command, which prints the current Raft snapshot.</summary>
internal static class DumpSnapshotCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="directoryOptions">The state directory options.</param>
    /// <param name="output">Receives the output.</param>
    public static Command Build(StateDirectoryOptions directoryOptions, TextWriter output)
    {
        Option<bool> redact = StateDirectoryOptions.Redact();
        return directoryOptions.CreateCommand("dump-snapshot", "Print the snapshot", [redact], (manager, flags) =>
        {
            SnapshotMetadata covers = manager.Recovery.State.Snapshot;
            if (covers.Index == 0)
            {
                throw new SwarmException(
                    SwarmErrorCode.NotFound,
                    "there is no snapshot yet. The log contains all entries: print them with dump-wal"
                );
            }

            string voters = string.Join(',', covers.Configuration.Voters.Select(static v => $"{v:x}"));
            output.WriteLine($"Snapshot Index={covers.Index}, Term={covers.Term}, Voters={voters}:");
            return manager.ReadSnapshot(content => Print(new SnapshotReader(content!), flags.GetValue(redact), output));
        });
    }

    // Stream the objects, because the snapshot may not fit in memory.
    private static int Print(SnapshotReader snapshot, bool redact, TextWriter output)
    {
        foreach (IStoreObject o in snapshot.ReadObjects())
        {
            if (redact)
            {
                Redactor.Redact(o);
            }

            output.WriteLine($"{o.Kind} {Text.Of(o)}");
        }

        output.WriteLine($"Members {Text.Of(snapshot.Membership)}");
        return 0;
    }
}
