// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager.Tests.Forwarding;

/// <summary>
/// Clients that read and write through random managers while managers crash, restart and are partitioned. Each object is written once. A
/// read is stale if it misses an object that was acknowledged or read before it started. An "already exists" error means that a write was
/// applied twice.
/// </summary>
internal sealed class ReadHistory
{
    private const int Clients = 6;
    private static readonly IEnumerable<Raft.ConfChange> First = Enumerable
        .Range(1, 3)
        .Select(static id => ReplicatedStores.Adding((ulong)id));
    private readonly ReplicatedStores _group;
    private readonly SeededRandom _random;
    private readonly HashSet<string> _seen = [];
    private int _next;
    private int _hosts;
    private bool _stopped;

    public ReadHistory(ulong seed, Func<ReplicatedStores.Member, Func<CancellationToken, Task<StoreView>>>? reads = null)
    {
        _group = new ReplicatedStores(seed, 3, reads: reads);
        _random = _group.Loop.ForkRandom();
    }

    public HashSet<string> Acknowledged { get; } = [];

    public int Answered { get; private set; }

    public List<string> Violations { get; } = [];

    public void Run(int rounds)
    {
        _group.Elect();
        Task[] clients = [.. Enumerable.Range(0, Clients).Select(n => Client(n))];
        for (int round = 0; round < rounds; round++)
        {
            _group.Loop.RunFor(TimeSpan.FromMilliseconds(200 + _random.Next(800)));
            ulong id = 1 + (ulong)_random.Next(3);
            if (_random.Next(2) == 0 && _group.LeaderOrNone is { } leader)
            {
                id = _group.Members.First(m => m.Value == leader).Key;
            }

            if (_random.Next(2) == 0)
            {
                _group.Crash(id);
                _group.Loop.RunFor(TimeSpan.FromMilliseconds(_random.Next(3000)));
                _group.Start(id, First);
            }
            else
            {
                // Partition the manager from its peers only. Clients can still reach it.
                foreach (ulong other in _group.Members.Keys.Where(other => other != id))
                {
                    _group.Network.Cut($"host{id}", $"host{other}");
                }

                _group.Loop.RunFor(TimeSpan.FromMilliseconds(_random.Next(5000)));
                _group.Network.Heal();
            }
        }

        _group.Network.Heal();
        _stopped = true;
        _group.Until(() => clients.All(static c => c.IsCompleted));
        Assert.All(clients, static c => Assert.Null(c.Exception));
    }

    private Task Client(int number)
    {
        Mailbox mailbox = _group.Loop.AddHost($"client{number}").Create("work");
        return mailbox.RunAsync(async () =>
        {
            while (!_stopped)
            {
                ulong to = 1 + (ulong)_random.Next(3);
                var control = new Control.ControlClient(_group.Client($"caller{_hosts++}", to));
                DateTime deadline = _group.Loop.Now.UtcDateTime.AddSeconds(4);
                try
                {
                    await (number % 2 == 0 ? WriteAsync(control, deadline) : ReadAsync(control, to, deadline));
                }
                catch (RpcException e) when (e.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded)
                {
                    // The write may have happened, but it was not acknowledged.
                }
                catch (RpcException e)
                {
                    Violations.Add($"{e.StatusCode}: {e.Status.Detail}");
                }

                await Task.Delay(TimeSpan.FromMilliseconds(20 + _random.Next(80)), mailbox.Time);
            }
        });
    }

    private async Task WriteAsync(Control.ControlClient control, DateTime deadline)
    {
        string name = $"s{_next++}";
        var spec = new SecretSpec
        {
            Annotations = new Annotations { Name = name },
            Data = Google.Protobuf.ByteString.CopyFromUtf8("x"),
        };
        await control.CreateSecretAsync(new CreateSecretRequest { Spec = spec }, deadline: deadline);
        Acknowledged.Add(name);
        _seen.Add(name);
    }

    private async Task ReadAsync(Control.ControlClient control, ulong through, DateTime deadline)
    {
        string[] before = [.. _seen];
        ListSecretsResponse list = await control.ListSecretsAsync(new ListSecretsRequest(), deadline: deadline);
        var names = list.Secrets.Select(static s => s.Spec.Annotations.Name).ToHashSet();
        Answered++;
        if (before.FirstOrDefault(name => !names.Contains(name)) is { } missing)
        {
            Violations.Add($"A read through manager {through} did not see {missing}.");
        }

        _seen.UnionWith(names);
    }
}
