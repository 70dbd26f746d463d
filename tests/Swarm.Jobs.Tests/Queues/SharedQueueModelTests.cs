// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Jobs.Tests;

/// <summary>Checks every start against a brute-force model: it was allowed and in order, and no startable job is left.</summary>
public sealed class SharedQueueModelTests
{
    private const int Concurrency = 2;
    private const int PeriodSeconds = 60;

    // No host handles "d".
    private static readonly string[] Kinds = ["a", "b", "c", "d"];
    private static readonly (string Name, string[] Kinds)[] Hosts = [("h1", ["a", "b"]), ("h2", ["b", "c"]), ("h3", ["c"])];

    private readonly List<Job> _waiting = [];
    private readonly List<Job> _running = [];
    private readonly List<Job> _completedInPeriod = [];
    private readonly HashSet<string> _paused = [];
    private readonly QueueLimits _limits = new();
    private readonly Dictionary<string, uint> _kindLimits = [];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 12)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void RandomCommandsAndElections_MatchTheModel(int seed) => Run(seed);

    [Theory]
    [MemberData(nameof(Seeds))]
    public void KindLimits_MatchTheModel(int seed)
    {
        _kindLimits["b"] = 1;
        _kindLimits["c"] = 2;
        Run(seed);
    }

    private WorkOffer CreateOffer(string kind) =>
        QueueLeader.Offer(kind, "shared", Concurrency, _limits).WithMaxConcurrency(_kindLimits.GetValueOrDefault(kind));

    private void Run(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        using var leader = new QueueLeader((ulong)seed);
        _limits.Total = (uint)(2 + random.Next(6));
        _limits.PerPartition = (uint)(1 + random.Next(4));
        _limits.Rate = new() { Count = (uint)(4 + random.Next(12)), PeriodMs = PeriodSeconds * 1000 };
        _limits.RatePerPartition = new() { Count = (uint)(2 + random.Next(8)), PeriodMs = PeriodSeconds * 1000 };
        foreach ((string name, string[] kinds) in Hosts)
        {
            leader.AddHost(name, Array.ConvertAll(kinds, CreateOffer));
        }

        for (int step = 0; step < 200; step++)
        {
            Act(leader, random, $"{step}");
            foreach (Claim claim in leader.Running.Where(other => !_running.Exists(known => known.Key == other.Key)))
            {
                Start(_waiting.Single(job => job.Key == claim.Key), claim.NodeId);
            }

            Assert.DoesNotContain(_waiting, CanStart);
        }
    }

    private void Act(QueueLeader leader, SeededRandom random, string key)
    {
        switch (random.Next(20))
        {
            case 0:
                leader.Elect();
                break;
            case 1:
                // The pause lets all recent starts expire before the next plan, as they do in the model.
                leader.Send(new() { Queue = "shared", Pause = new() });
                leader.RunFor(2 * PeriodSeconds);
                _completedInPeriod.Clear();
                leader.Send(new() { Queue = "shared", Resume = new() });
                break;
            case 2:
                string kind = Kinds[random.Next(2)];
                var command = new ClaimCommand { Work = "job/" + kind };
                bool pauses = !_paused.Remove(kind) && _paused.Add(kind);
                leader.Send(pauses ? command.WithPause(new()) : command.WithResume(new()));
                break;
            case < 10 when _running.Count > 0:
                Job done = _running[random.Next(_running.Count)];
                _running.Remove(done);
                _completedInPeriod.Add(done);
                leader.Complete(done.Key);
                break;
            default:
                var job = new Job(key, Kinds[random.Next(Kinds.Length)], new string('p', random.Next(3)), random.Next(3) - 1);
                _waiting.Add(job);
                leader.Enqueue(job.Kind, key, new() { Partition = job.Partition, Priority = job.Priority });
                break;
        }
    }

    private void Start(Job job, string host)
    {
        Assert.True(CanStart(job) && IsFree(host), $"{job} exceeds a limit on {host}");
        Assert.DoesNotContain(_waiting, other => other.Priority > job.Priority && CanStart(other));
        Assert.Equal(job, _waiting.Find(other => other.Priority == job.Priority && other.Partition == job.Partition && CanStart(other)));
        _waiting.Remove(job);
        _running.Add(job with { Host = host });
    }

    private bool IsFree(string host) => _running.Count(job => job.Host == host) < Concurrency;

    // These hosts never report a start, so a job counts toward the rates until one period after it completes.
    private bool CanStart(Job job) =>
        !_paused.Contains(job.Kind)
        && Array.Exists(Hosts, host => host.Kinds.Contains(job.Kind) && IsFree(host.Name))
        && _running.Count < _limits.Total
        && _running.Count(other => other.Kind == job.Kind) < _kindLimits.GetValueOrDefault(job.Kind, uint.MaxValue)
        && _running.Count(other => other.Partition == job.Partition) < _limits.PerPartition
        && _running.Count + _completedInPeriod.Count < _limits.Rate.Count
        && _running.Concat(_completedInPeriod).Count(other => other.Partition == job.Partition) < _limits.RatePerPartition.Count;

    private sealed record Job(string Key, string Kind, string Partition, int Priority, string Host = "");
}
