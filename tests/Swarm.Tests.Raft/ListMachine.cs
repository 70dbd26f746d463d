// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Raft;

namespace Swarm.Tests;

/// <summary>A state machine that appends each entry to a list and returns its one-based position.</summary>
internal sealed class ListMachine : IRaftStateMachine, IRaftObserver
{
    public List<string> AppliedCommands { get; } = [];

    public List<(ulong Term, ulong Last)> StartedTerms { get; } = [];

    public List<ulong> EndedTerms { get; } = [];

    public List<Exception> Failures { get; } = [];

    public ConfState? Members { get; private set; }

    public Action? OnMembersChanged { get; set; }

    public int Restored { get; private set; }

    public ulong Leader { get; private set; }

    public object? Apply(in LogEntry entry)
    {
        if (entry.Type != EntryType.Normal || entry.Data.IsEmpty)
        {
            return null;
        }

        string command = Encoding.UTF8.GetString(entry.Data.Span);
        if (command == "throw")
        {
            throw new InvalidOperationException("the state machine cannot apply this entry");
        }

        AppliedCommands.Add(command);
        return AppliedCommands.Count;
    }

    public void MembersChanged(in LogEntry entry, ConfState members)
    {
        Members = members;
        OnMembersChanged?.Invoke();
    }

    public void Snapshot(Action<IRaftSnapshotSource> captured) => captured(new Source([.. AppliedCommands]));

    public void Restore(SnapshotMetadata snapshot, Stream content)
    {
        using var reader = new StreamReader(content);
        AppliedCommands.Clear();
        while (reader.ReadLine() is { } line)
        {
            AppliedCommands.Add(line);
        }

        Members = snapshot.Configuration;
        Restored++;
    }

    public void StartedLeading(ulong term, ulong lastIndex) => StartedTerms.Add((term, lastIndex));

    public void StoppedLeading(ulong term) => EndedTerms.Add(term);

    public void LeaderChanged(ulong leader, ulong term) => Leader = leader;

    public void Failed(Exception reason) => Failures.Add(reason);

    private sealed class Source(string[] command) : IRaftSnapshotSource
    {
        public void WriteTo(Stream content, CancellationToken cancellationToken)
        {
            using var writer = new StreamWriter(content, leaveOpen: true);
            foreach (string line in command)
            {
                writer.WriteLine(line);
            }
        }

        public void Dispose() { }
    }
}
