// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Manager;
using Swarm.Raft;

namespace Swarm.Samples.RaftTool.Commands;

/// <summary>The <c>swarm-rafttool dump-wal</c> command, which prints Raft log entries.</summary>
internal static class DumpLogCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="directoryOptions">The state directory options.</param>
    /// <param name="output">Receives the output.</param>
    public static Command Build(StateDirectoryOptions directoryOptions, TextWriter output)
    {
        Option<ulong> start = new("--start") { Description = "Index of the first entry to print; 0 for the first one", HelpName = "index" };
        Option<ulong> end = new("--end") { Description = "Index of the last entry to print; 0 for the last one", HelpName = "index" };
        Option<bool> redact = StateDirectoryOptions.Redact();
        return directoryOptions.CreateCommand("dump-wal", "Print the log entries", [start, end, redact], (manager, flags) =>
        {
            ulong first = flags.GetValue(start);
            ulong last = flags.GetValue(end) is > 0 and var given ? given : ulong.MaxValue;
            foreach (LogEntry entry in manager.Entries.ToArray().Where(e => e.Index >= first && e.Index <= last))
            {
                string doubt = entry.Index > manager.Committed ? " (not known to be committed)" : "";
                output.WriteLine($"Entry Index={entry.Index}, Term={entry.Term}, Type=Entry{entry.Type}{doubt}:");
                output.WriteLine(Content(entry, flags.GetValue(redact)));
            }

            return 0;
        });
    }

    private static string Content(in LogEntry entry, bool redact)
    {
        if (entry.Data.IsEmpty)
        {
            return "(empty)";
        }

        if (entry.Type != EntryType.Normal)
        {
            return Change(entry);
        }

        if (!StoreReplay.TryRead(entry, out InternalRaftRequest request, out string problem))
        {
            return $"({problem})";
        }

        foreach (StoreAction action in redact ? request.Action : [])
        {
            Redactor.Redact(action);
        }

        return Text.Of(request);
    }

    private static string Change(in LogEntry entry)
    {
        try
        {
            if (entry.Type == EntryType.ConfChangeV2)
            {
                return string.Join('\n', ConfChangeV2.Decode(entry.Data.Span).Changes.Select(static c => $"{c.Type} {c.NodeId:x}"));
            }

            ConfChange change = ConfChange.Decode(entry.Data.Span);
            string member = change.Context.IsEmpty
                ? ""
                : " " + JsonFormatter.Default.Format(RaftMember.Parser.ParseFrom(change.Context.Span));
            return $"{change.Type} {change.NodeId:x}{member}";
        }
        catch (Exception e) when (e is FormatException or InvalidProtocolBufferException)
        {
            return $"(the entry has an invalid format: {e.Message})";
        }
    }
}
