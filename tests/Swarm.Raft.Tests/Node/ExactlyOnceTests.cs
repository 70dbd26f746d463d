// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Raft.Hosting;

namespace Swarm.Raft.Tests.Node;

/// <summary>Runs client sessions on simulated members, with lost and duplicated messages, leader crashes, snapshots and restarts.</summary>
public sealed class ExactlyOnceTests
{
    private const int Commands = 30;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void Commands_UnderFaults_AreAppliedOnce_AndReturnTheirOriginalResults(int seed)
    {
        var random = new Random(seed);
        SimulatedGroup group = CreateGroup(seed);
        group.Loss = 5;
        var session = new ProposerSession(0);
        var sent = new List<SessionCommand>();
        var pending = new SortedDictionary<int, SessionCommand>();
        var attempts = new List<(int Key, Task<object?> Response)>();
        var results = new Dictionary<int, int>();
        int next = 0;
        for (ulong round = 1; results.Count < Commands; round++)
        {
            Assert.True(round < 1000, "The commands make no progress.");
            SimulatedGroup.Member leader = group.Elect();
            if (next < Commands)
            {
                Begin(next++, session);
            }

            foreach (int key in pending.Keys.ToArray())
            {
                if (pending[key].Id is not null && random.Next(3) == 0)
                {
                    // The caller restarts, and remembers only its command ID.
                    Complete(key);
                    Begin(key, new ProposerSession((ulong)sent.Count));
                }

                attempts.Add((key, leader.Node!.ProposeAsync(pending[key].Encode())));
            }

            _ = leader.Node!.ProposeAsync(sent[random.Next(sent.Count)].Encode());
            group.Run(random.Next(150));
            foreach ((int key, Task<object?> response) in attempts)
            {
                if (GetOutcome(response) is { } outcome && pending.ContainsKey(key) && random.Next(2) == 0)
                {
                    Assert.Equal(CommandStatus.Applied, (CommandStatus)outcome[0]);
                    results.Add(key, outcome[1]);
                    Complete(key);
                }
            }

            attempts.RemoveAll(static attempt => attempt.Response.IsCompleted);
            if (round % 7 == 0)
            {
                group.Crash(leader.Id);
                group.Start(leader.Id);
            }
        }

        group.Loss = 0;
        group.Until(() => group.Members.Values.All(static member => member.Machine.AppliedCommands.Count >= Commands));
        string[] expected = [.. results.OrderBy(static result => result.Value).Select(static result => $"{result.Key}")];
        Assert.Equal(Enumerable.Range(1, Commands), results.Values.Order());
        Assert.All(group.Members.Values, member => Assert.Equal(expected, member.Machine.AppliedCommands));
        Assert.Contains(group.Members.Values, static member => member.Machine.Restored > 0);

        void Begin(int command, ProposerSession proposer)
        {
            byte[] data = Encoding.UTF8.GetBytes($"{command}");
            pending[command] = proposer.Begin(data, command % 2 == 0 ? CommandId.Create($"{command}", data) : null, 0);
            sent.Add(pending[command]);
        }

        void Complete(int command)
        {
            attempts = attempts.FindAll(attempt => attempt.Key != command);
            if (pending.Remove(command, out SessionCommand done) && done.Session == 0)
            {
                session.Complete(done.Number);
            }
        }
    }

    private static SimulatedGroup CreateGroup(int seed) =>
        new(
            seed,
            3,
            static options =>
            {
                options.SnapshotEntries = 10;
                options.KeepEntries = 2;
            },
            wrap: static list => new GroupMachine(new ByteResults(list), static () => { })
        );

    private static byte[]? GetOutcome(Task<object?> response) =>
        response.IsCompletedSuccessfully ? ((AppliedEntry)response.Result!).Result : null;

    private sealed class ByteResults(ListMachine list) : IRaftStateMachine
    {
        public object? Apply(in LogEntry entry) => new[] { (byte)(int)list.Apply(entry)! };

        public void MembersChanged(in LogEntry entry, ConfState members) => list.MembersChanged(entry, members);

        public void Snapshot(Action<IRaftSnapshotSource> captured) => list.Snapshot(captured);

        public void Restore(SnapshotMetadata snapshot, Stream content) => list.Restore(snapshot, content);
    }
}
