// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Raft;
using Swarm.Store;

namespace Swarm.Samples.RaftTool.Commands;

/// <summary>The <c>swarm-rafttool verify</c> command, which validates the log and snapshot and prints a summary with any errors.</summary>
internal static class VerifyCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="directoryOptions">The state directory options.</param>
    /// <param name="output">Receives the output.</param>
    public static Command Build(StateDirectoryOptions directoryOptions, TextWriter output) =>
        directoryOptions.CreateCommand("verify", "Verify all data; the exit code is 1 if there are errors", [], (manager, _) =>
            Run(manager, output)
        );

    private static int Run(StoppedManager manager, TextWriter output)
    {
        // The log and snapshot records were already verified when the directory was opened.
        RaftInitialState state = manager.Recovery.State;
        LogEntry[] entries = state.Entries.ToArray();
        output.WriteLine($"Directory : {manager.Directory}");
        output.WriteLine($"Member    : {manager.Recovery.Identity.Member:x} of {manager.Recovery.Identity.Group}");
        output.WriteLine($"Keys      : {Keys(manager)}");
        output.WriteLine($"State     : term {state.HardState.Term}, vote {state.HardState.Vote:x}, committed {manager.Committed}");
        output.WriteLine(entries.Length == 0 ? "Entries   : none" : $"Entries   : {entries[0].Index} to {entries[^1].Index}");
        (ulong last, ulong term) =
            entries.Length == 0 ? (state.Snapshot.Index, state.Snapshot.Term) : (entries[^1].Index, entries[^1].Term);
        output.WriteLine($"Last entry: {last}, term {term}");
        output.WriteLine(
            state.Snapshot.Index == 0
                ? "Snapshot  : none"
                : $"Snapshot  : up to entry {state.Snapshot.Index}, term {state.Snapshot.Term}, {state.Snapshot.Configuration.Voters.Count} voters"
        );
        if (manager.Recovery.TruncatedFile is { } file)
        {
            output.WriteLine(
                $"Incomplete: {file} from offset {manager.Recovery.TruncatedOffset}. The next start will truncate it. No acknowledged data "
                    + "is lost"
            );
        }

        var unreadable = new SortedDictionary<ulong, string>();
        foreach (LogEntry entry in entries)
        {
            if (FindFormatError(entry) is { } problem)
            {
                unreadable.Add(entry.Index, $"entry {entry.Index} of type {entry.Type} has an invalid format: {problem}");
            }
        }

        List<string> wrong = [.. unreadable.Values];
        if (manager.Recovery.CorruptSnapshot is { } corruption)
        {
            wrong.Add(corruption.Message);
        }

        var notes = new List<string>();
        StoreView store = manager.Replay(
            (index, why) =>
            {
                if (!unreadable.ContainsKey(index))
                {
                    notes.Add($"entry {index} has no effect: {why}");
                }
            }
        );
        output.WriteLine(
            $"Objects   : {store.All<Node>().Count()} nodes, {store.All<Service>().Count()} services, {store.All<ClusterTask>().Count()} tasks, "
                + $"{store.All<Network>().Count()} networks, {store.All<Secret>().Count()} secrets, {store.All<Config>().Count()} configs"
        );
        foreach (string line in notes)
        {
            output.WriteLine("Note      : " + line);
        }

        foreach (string line in wrong)
        {
            output.WriteLine("Error     : " + line);
        }

        output.WriteLine(wrong.Count == 0 ? "No errors found." : $"Errors found: {wrong.Count}.");
        return wrong.Count == 0 ? 0 : App.Failure;
    }

    private static string Keys(StoppedManager manager) =>
        manager.Keys is not { } keys
            ? "none, nothing is encrypted"
            : $"{keys.KeyIds.Count} data key{(keys.IsRotating ? "s (key rotation is in progress)" : "")}, {(keys.IsLocked ? "locked" : "not locked")}";

    private static string? FindFormatError(LogEntry entry)
    {
        try
        {
            switch (entry.Type)
            {
                case EntryType.Normal:
                    _ = InternalRaftRequest.Parser.ParseFrom(entry.Data.Span);
                    break;
                case EntryType.ConfChange:
                    _ = RaftMember.Parser.ParseFrom(ConfChange.Decode(entry.Data.Span).Context.Span);
                    break;
                default:
                    _ = ConfChangeV2.Decode(entry.Data.Span);
                    break;
            }

            return null;
        }
        catch (Exception e) when (e is FormatException or InvalidProtocolBufferException)
        {
            return e.Message;
        }
    }
}
