// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Tests;

/// <summary>
/// Subjects a <see cref="SimulatedCluster"/> to seeded random requests and faults, then verifies that it converges and goes idle once the
/// faults stop.
/// </summary>
/// <remarks>
/// Requests create, scale, update, remove and recreate services, and drain and activate nodes. Faults include task failures, node crashes
/// (even while joining), lost or delayed messages, one-way and two-way partitions, clock skew, and leadership loss with entries in flight.
/// A <see cref="ClusterHistoryChecker"/> checks every committed entry.
/// </remarks>
internal sealed class ClusterScenario
{
    private const int BurstFaults = 4;
    private const int ServiceCount = 3;
    private const int MaxAddedWorkers = 3;
    private const long WritesPerTask = 12;
    private const long WritesPerRequest = 20;

    private readonly ClusterScenarioOptions _options;
    private readonly SimulatedCluster _cluster;
    private readonly RetryingCalls _calls;
    private readonly SeededRandom _random;
    private readonly List<string> _services = [];
    private readonly SortedDictionary<string, long> _faults = new(StringComparer.Ordinal);
    private ClusterHistoryChecker _checker = null!;
    private string _secret = "";
    private int _servicesCreated;
    private int _requests;
    private int _interruptedWrites;

    /// <summary>Creates a scenario.</summary>
    /// <param name="options">The cluster size and fault settings.</param>
    public ClusterScenario(ClusterScenarioOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options;
        _cluster = new SimulatedCluster(
            new SimulatedClusterOptions
            {
                Seed = options.Seed,
                Workers = options.Nodes - 1,
                MaxClockOffset = options.MaxClockOffset,
                MaxCommitDelay = options.MaxCommitDelay,
                Network = new SimulatedNetworkOptions
                {
                    LossProbability = options.LossProbability,
                    ResetProbability = options.LossProbability,
                },
            }
        );
        _cluster.BeforeLeaderFails = () => _interruptedWrites += _cluster.Writer.Counters.IsIdle ? 0 : 1;
        _calls = new RetryingCalls(_cluster, Count);
        _random = _cluster.Loop.ForkRandom();
    }

    /// <summary>Gets the simulated cluster.</summary>
    public SimulatedCluster Cluster => _cluster;

    /// <summary>Runs the complete scenario.</summary>
    /// <exception cref="InvalidOperationException">
    /// The cluster violated an invariant, or failed to converge or go idle. The message includes the seed.
    /// </exception>
    public ClusterScenarioResult Run()
    {
        _cluster.Start();
        using var checker = new ClusterHistoryChecker(_cluster.Manager.Node!.Manager!.Writer);
        _checker = checker;
        try
        {
            return RunChecked();
        }
        catch (Exception e) when (e is InvalidOperationException or TimeoutException or SwarmException)
        {
            // Errors from the simulated cluster already include the seed, so avoid repeating it.
            string seed = $"seed {_options.Seed}: ";
            throw new InvalidOperationException(seed + e.Message.Replace(seed, "", StringComparison.Ordinal), e);
        }
    }

    private ClusterScenarioResult RunChecked()
    {
        _secret = CallWithRetries(() =>
            _cluster.Client.Secrets.CreateAsync(
                new SecretSpec
                {
                    Annotations = new Annotations { Name = TestWorkload.SecretName },
                    Data = Google.Protobuf.ByteString.CopyFromUtf8("sesame"),
                }
            )
        ).Id;
        for (int i = 0; i < ServiceCount; i++)
        {
            CreateService((ulong)((_options.Tasks / ServiceCount) + (i < _options.Tasks % ServiceCount ? 1 : 0)));
        }

        CreateService(null);
        for (int round = 0; round < _options.Faults; round++)
        {
            RunRandomStep();
            _checker.Check();

            // Inject the last faults back to back so that some are still active when recovery begins.
            if (round < _options.Faults - BurstFaults)
            {
                _cluster.Loop.RunFor(_random.NextTimeSpan(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(20)));
                _checker.Check();
                RequireValidWorkload();
            }
        }

        // Give the failure reports time to reach the manager, or the cluster could appear to have converged too early.
        FailTasks();
        _cluster.Loop.RunFor(TimeSpan.FromMilliseconds(100));
        DateTimeOffset faultsEnded = EndFaults();

        // Three injected crashes in a row look like a crash loop, so replicas may have to sit out a quarantine first.
        _cluster.Converge(_options.ConvergeTimeout + GetLongestQuarantine());
        TimeSpan converged = _cluster.Loop.Now - faultsEnded;
        RequireIdle();
        _checker.Check();
        RequireValidWorkload();
        RequireFewWrites();
        _faults["writes interrupted"] = _interruptedWrites;
        return new ClusterScenarioResult(
            _options.Seed,
            _cluster.Loop.Trace.Hash,
            _cluster.Loop.Steps,
            converged,
            _cluster.Workload.Started,
            _cluster.Network.Sent,
            _cluster.Network.Lost,
            _checker.Changes,
            _cluster.Workload.SecretsRead,
            _faults
        );
    }

    // A replica on probation is quarantined as soon as its crashed node returns.
    private TimeSpan GetLongestQuarantine() =>
        _cluster
            .State.All<ClusterTask>()
            .Select(ReplicaCrashes.Of)
            .Select(static crashes =>
                crashes switch
                {
                    { Phase: SuspectPhase.Quarantined } => crashes.Quarantine,
                    { Phase: SuspectPhase.Probation, NeedsIsolation: true } => (crashes with { Count = crashes.Count + 1 }).Quarantine,
                    _ => TimeSpan.Zero,
                }
            )
            .DefaultIfEmpty()
            .Max();

    private void RunRandomStep()
    {
        SimulatedClusterNode worker = _cluster.Nodes[1 + _random.Next(_cluster.Nodes.Count - 1)];
        switch (_random.Next(17))
        {
            case 0 or 1 when worker.IsUp:
                Count("agent crashes");
                _cluster.Crash(worker);
                break;
            case 0 or 1 or 2:
                RestartIfCrashed(worker);
                break;
            case 3:
                Count("link cut");
                _cluster.Network.Cut(worker.Name, _cluster.Manager.Name);
                break;
            case 4:
                Count("link cut one way");
                _cluster.Network.CutOneWay(worker.Name, _cluster.Manager.Name);
                break;
            case 5:
                Count("link cut one way");
                _cluster.Network.CutOneWay(_cluster.Manager.Name, worker.Name);
                break;
            case 6 or 7:
                HealNetwork();
                break;
            case 8:
                CrashWhileJoining();
                break;
            case 9:
                Drain(worker);
                break;
            case 10:
                LoseLeadershipDuring(Recreate);
                break;
            case 11 or 12:
                Scale();
                break;
            case 13 or 14:
                LoseLeadershipDuring(Scale);
                break;
            case 15:
                CrashManager();
                break;
            default:
                FailTasks();
                break;
        }
    }

    private void Count(string what) => _faults[what] = _faults.GetValueOrDefault(what) + 1;

    private void HealNetwork()
    {
        bool slow = _random.Next(2) == 0;
        Count(slow ? "network slow" : "network good");
        _cluster.Network.Heal();
        _cluster.Network.Options.MaxDelay = slow ? TimeSpan.FromSeconds(2) : TimeSpan.FromMilliseconds(5);
    }

    // Aims to lose leadership while the request or the resulting controller changes are being written.
    private void LoseLeadershipDuring(Action request)
    {
        Count("leadership lost");
        _cluster.LoseLeadership(_random.NextTimeSpan(TimeSpan.Zero, _options.MaxCommitDelay * 4));
        request();
    }

    // Cuts the power while the controllers are writing in response to a request.
    private void CrashManager()
    {
        Count("manager crashes");
        Scale();
        _cluster.Loop.RunFor(_random.NextTimeSpan(TimeSpan.Zero, _options.MaxCommitDelay * 2));
        _cluster.Crash(_cluster.Manager);
        _cluster.Loop.RunFor(_random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromSeconds(20)));
        _cluster.Restart(_cluster.Manager);
        _checker.Attach(_cluster.Manager.Node!.Manager!.Writer);
    }

    private T CallWithRetries<T>(Func<Task<T>> call, Func<SwarmException, T?>? findResult = null) => _calls.Run(call, findResult);

    private void RestartIfCrashed(SimulatedClusterNode worker)
    {
        if (!worker.IsUp)
        {
            Count("agent restarts");
            _cluster.Restart(worker);
        }
    }

    // Tests a worker that crashes between its certificate request and its first session, when its disk is almost empty.
    private void CrashWhileJoining()
    {
        if (_cluster.Nodes.Count >= _options.Nodes + MaxAddedWorkers)
        {
            return;
        }

        SimulatedClusterNode worker = _cluster.AddWorker();
        _cluster.Loop.RunFor(_random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromMilliseconds(60)));
        if (worker.IsUp)
        {
            Count("agent crashes while joining");
            _cluster.Crash(worker);
        }
    }

    private void Drain(SimulatedClusterNode worker)
    {
        if (worker.Node?.NodeId is { Length: > 0 } id && _cluster.State.Get<Node>(id) is { } known)
        {
            bool active = known.Spec.Availability == NodeSpec.Types.Availability.Active;
            _requests++;
            Count(active ? "node drained" : "node activated");
            CallWithRetries(() =>
                _cluster.Client.Nodes.UpdateAsync(id, spec =>
                    spec.Availability = active ? NodeSpec.Types.Availability.Drain : NodeSpec.Types.Availability.Active
                )
            );
        }
    }

    private void CreateService(ulong? replicas)
    {
        ServiceSpec spec = TestWorkload.Service($"service-{_servicesCreated++}", replicas, s =>
        {
            s.Task.ResourceReferences.Add(new ResourceReference { ResourceId = _secret, ResourceType = ResourceType.Secret });
            s.Task.Restart = new RestartPolicy
            {
                Condition = RestartPolicy.Types.RestartCondition.Any,
                Delay = Google.Protobuf.WellKnownTypes.Duration.FromTimeSpan(TimeSpan.FromSeconds(1)),
            };
        });
        _requests++;
        Service created = CallWithRetries<Service>(
            async () => await _cluster.Client.Services.CreateAsync(spec),
            e => e.Code == SwarmErrorCode.AlreadyExists ? _cluster.State.GetByName<Service>(spec.Annotations.Name) : null
        );
        _checker.CheckResponse(created);
        _services.Add(created.Id);
        RequireNameConflict(spec);
    }

    // The name must be reserved by the time the create call returns.
    private void RequireNameConflict(ServiceSpec spec)
    {
        try
        {
            CallWithRetries(() => _cluster.Client.Services.CreateAsync(spec));
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.AlreadyExists)
        {
            return;
        }

        throw new InvalidOperationException($"two services were created with the name {spec.Annotations.Name}");
    }

    private void Recreate()
    {
        int index = _random.Next(_services.Count);
        string id = _services[index];
        Service old = _cluster.State.Get<Service>(id)!;
        _requests++;
        Count("service recreated");
        CallWithRetries(() => RemoveAsync(id), e => e.Code == SwarmErrorCode.NotFound ? "" : null);
        _services.RemoveAt(index);
        if (_cluster.State.Get<Service>(id) is not null)
        {
            throw new InvalidOperationException($"service {id} still exists after its removal was acknowledged");
        }

        CreateService(old.Spec.Replicated is { } replicated ? replicated.Replicas : null);
    }

    private async Task<string> RemoveAsync(string id)
    {
        await _cluster.Client.Services.RemoveAsync(id);
        return id;
    }

    private void Scale()
    {
        string id = _services[_random.Next(_services.Count)];
        ulong max = (ulong)(_options.Tasks / ServiceCount);
        ulong replicas = max - (ulong)_random.Next((int)(max / 2) + 1);
        bool update = _random.Next(3) == 0;
        _requests++;
        Count(update ? "service updated" : "service scaled");
        _checker.CheckResponse(CallWithRetries(() => _cluster.Client.Services.EditAsync(id, spec =>
                {
                    if (spec.Replicated is { } replicated)
                    {
                        replicated.Replicas = replicas;
                    }

                    spec.Update = new UpdateConfig { Parallelism = 0 };
                    spec.Task.ForceUpdate += update ? 1UL : 0UL;
                })));
    }

    private void FailTasks()
    {
        IReadOnlyList<RunningTask> running = _cluster.Workload.Running;
        for (int i = 0; i < 5 && running.Count > 0; i++)
        {
            Count("task failed");
            _cluster.Workload.Fail(running[_random.Next(running.Count)].TaskId);
        }
    }

    private DateTimeOffset EndFaults()
    {
        _cluster.Network.StopFaults();
        _cluster.Network.Options.MaxDelay = TimeSpan.FromMilliseconds(5);
        foreach (SimulatedClusterNode node in _cluster.Nodes)
        {
            RestartIfCrashed(node);
        }

        return _cluster.Loop.Now;
    }

    private void RequireValidWorkload()
    {
        if (_cluster.Workload.StartedTwice != 0)
        {
            throw new InvalidOperationException($"{_cluster.Workload.StartedTwice} tasks were started twice");
        }

        if (_cluster.Workload.SecretsMissing != 0)
        {
            throw new InvalidOperationException($"{_cluster.Workload.SecretsMissing} tasks were started without their secret");
        }
    }

    // Each task needs a few writes: create, assign, report each state, request the stop, report the stop, remove. The other writes come from
    // requests and nodes.
    private void RequireFewWrites()
    {
        long maxWrites = (_checker.TasksCreated * WritesPerTask) + ((_requests + _options.Faults) * WritesPerRequest);
        if (_checker.Changes > maxWrites)
        {
            throw new InvalidOperationException(
                $"{_checker.Changes} writes for {_checker.TasksCreated} tasks and {_requests} requests: more than {maxWrites}"
            );
        }

        WriterCounters counters = _cluster.Writer.Counters;
        if (counters.Errors != 0 || counters.EntriesRejected != 0)
        {
            throw new InvalidOperationException($"{counters.Errors} controller errors, {counters.EntriesRejected} rejected entries");
        }
    }

    // An idle cluster still sends heartbeats but must not write to the store.
    private void RequireIdle()
    {
        // A worker that crashed while joining can leave behind a node with no description, which the leader removes after ten minutes.
        if (!_cluster.Loop.RunUntil(() => _cluster.State.All<Node>().All(static n => n.Description is not null), TimeSpan.FromMinutes(15)))
        {
            throw new InvalidOperationException($"seed {_options.Seed}: a node that never opened a session is still in the cluster");
        }

        _cluster.Loop.RunFor(TimeSpan.FromMinutes(2));

        // The cluster can look converged just before a crashed node returns, which starts a quarantine whose end is still due.
        if (!_cluster.IsConverged() && GetLongestQuarantine() > TimeSpan.Zero)
        {
            _cluster.Converge(_options.ConvergeTimeout + GetLongestQuarantine());
            _cluster.Loop.RunFor(TimeSpan.FromMinutes(2));
        }

        // A probation ends with a write, and restarts when its node or the leader returns.
        TimeSpan longestProbation = CrashPolicy.GetProbation(doublings: uint.MaxValue);
        if (!_cluster.Loop.RunUntil(() => !_cluster.State.All<ClusterTask>().Any(SuspectNodes.IsOnProbation), longestProbation))
        {
            throw new InvalidOperationException($"seed {_options.Seed}: a replica is still on probation, long after the last fault");
        }

        ulong before = _cluster.State.Index;
        _cluster.Loop.RunFor(TimeSpan.FromMinutes(5));
        ulong after = _cluster.State.Index;
        if (after != before)
        {
            throw new InvalidOperationException(
                $"seed {_options.Seed}: not idle: {after - before} entries in five minutes without requests"
            );
        }

        if (!_cluster.IsConverged())
        {
            throw new InvalidOperationException(
                $"seed {_options.Seed}: converged, but later {ClusterInvariants.FindDifference(_cluster.State, _cluster.Workload)}"
            );
        }
    }
}

/// <summary>Calls a simulated cluster's manager, retrying as a client should when there is no leader or the outcome is unknown.</summary>
/// <param name="count">Increments a named counter.</param>
internal sealed class RetryingCalls(SimulatedCluster cluster, Action<string> count)
{
    private const int MaxAttempts = 30;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>Runs a call with retries.</summary>
    /// <param name="findResult">
    /// Recovers the result when a retry fails because an earlier attempt actually succeeded, for example with a name conflict. It receives
    /// the error and returns null if the error is unrelated.
    /// </param>
    public T Run<T>(Func<Task<T>> call, Func<SwarmException, T?>? findResult = null)
    {
        bool isOutcomeUnknown = false;
        for (int i = 0; ; i++)
        {
            try
            {
                return cluster.Call(call);
            }
            catch (SwarmException e)
                when (i < MaxAttempts && e.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.NotLeader or SwarmErrorCode.OutcomeUnknown)
            {
                count("calls repeated");
                isOutcomeUnknown = true;
                cluster.Loop.RunFor(Pause);
            }
            catch (SwarmException e) when (isOutcomeUnknown && findResult is not null && findResult(e) is { } result)
            {
                count("unknown outcome, succeeded");
                return result;
            }
        }
    }
}
