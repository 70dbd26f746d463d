// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Core;
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Swarm.Samples.RaftTool.Commands;

/// <summary>
/// The <c>swarm-rafttool decrypt</c> command, which writes an unencrypted copy of the log and snapshot to another directory.
/// </summary>
internal static class DecryptCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="directoryOptions">The state directory options.</param>
    /// <param name="output">Receives the output.</param>
    public static Command Build(StateDirectoryOptions directoryOptions, TextWriter output)
    {
        Argument<string?> argument = new("output directory") { Arity = ArgumentArity.ZeroOrOne, Description = "Same as --output-dir" };
        Option<string> option = new("--output-dir", "-o")
        {
            Description = "Directory for the decrypted, unprotected data; must be empty or not exist",
            DefaultValueFactory = static _ => "plaintext_raft",
            HelpName = "directory",
        };
        const string Description = "Write a decrypted copy of the log and snapshot to another directory";
        return directoryOptions.CreateCommand("decrypt", Description, [argument, option], (manager, flags) =>
        {
            string target = Path.GetFullPath(flags.GetValue(argument) ?? flags.GetValue(option)!);
            if (Directory.Exists(target) && Directory.EnumerateFileSystemEntries(target).Any())
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"{target} is not empty. Use another directory with --output-dir"
                );
            }

            Write(manager, target);
            output.WriteLine($"Decrypted to {target}");
            return 0;
        });
    }

    private static void Write(StoppedManager manager, string target)
    {
        RaftInitialState state = manager.Recovery.State;
        var options = new RaftDiskOptions { Directory = target, SegmentBytes = RaftDiskOptions.Embedded(target).SegmentBytes };
        using RaftDisk disk = RaftDisk.Open(options, manager.Recovery.Identity, out _);
        SnapshotMetadata? snapshot = null;
        if (state.Snapshot.Index > 0)
        {
            snapshot = state.Snapshot;
            using SnapshotReadStream content = manager.OpenSnapshot();
            using SnapshotWriteStream writer = disk.BeginSnapshot(snapshot);
            content.CopyTo(writer);
            writer.Complete();
        }

        LogEntry[] entries = [.. state.Entries.ToArray().Where(e => e.Index > state.Snapshot.Index)];
        disk.Append(
            new Ready
            {
                Snapshot = snapshot,
                Entries = entries,
                HardState = state.HardState,
                MustSync = true,
            }
        );
    }
}
