// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Runtime;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Tests.Hosts;

/// <summary>
/// A workload of jobs, keyed work and a lock that records what each host actually runs and verifies the guarantees that claims provide.
/// </summary>
internal sealed partial class SimulatedShop(SimulationLoop loop)
{
    private const int Shards = 5;

    // How long work may take to stop after it is canceled or its host resumes from a pause.
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan DeviceStartCost = TimeSpan.FromMilliseconds(10);

    private readonly SeededRandom _random = loop.ForkRandom();
    private readonly DateTimeOffset _created = loop.Now;
    private readonly List<Holder> _holders = [];
    private readonly Dictionary<string, SortedSet<long>> _tokens = [];
    private readonly Dictionary<string, int> _lastByGroup = [];
    private readonly Dictionary<string, int> _checkpoints = [];
    private readonly Dictionary<string, bool> _tenants = [];
    private readonly Dictionary<string, DateTimeOffset> _shardStopTimes = [];
    private readonly HashSet<string> _accepted = [];
    private readonly HashSet<string> _completed = [];
    private readonly List<(SimulatedHost Host, ClaimRunner Runner)> _runners = [];
    private readonly List<ClaimRunner> _allRunners = [];
    private readonly Dictionary<SimulatedHost, CancellationToken> _stops = [];
    private readonly Dictionary<string, HashSet<SimulatedHost>> _hostsByJob = [];
    private readonly List<(SimulatedHost Host, ClaimRun Run, DateTimeOffset StartedAt)> _suspects = [];
    private readonly HashSet<string> _explainedCrashes = [];
    private readonly Dictionary<string, SimulatedHost> _processes = [];
    private readonly List<(SimulatedHost Host, string JobId)> _waits = [];
    private StoreView? _lastRecorded;
    private DateTimeOffset _openUntil;
    private int _lastNumber;

    /// <summary>Gets the first safety invariant violation, if any.</summary>
    public string? Violation { get; private set; }

    public int Completed => _completed.Count;

    /// <summary>Gets the number of running devices. Starting a device consumes CPU time.</summary>
    public int Devices =>
        _holders.Count(static h => h.Name.StartsWith("key/d/", StringComparison.Ordinal) && !h.Stop.IsCancellationRequested);

    /// <summary>Gets the longest time between a shard stopping and restarting.</summary>
    public TimeSpan LongestGap { get; private set; }

    /// <summary>Gets the number of calls that have failed on hosts that are in service.</summary>
    public int FailedCalls { get; private set; }

    /// <summary>Gets or sets a predicate that indicates whether the platform is routing jobs to a host.</summary>
    public Func<SimulatedHost, bool> IsInService { get; set; } = static _ => true;

    /// <summary>Gets or sets whether the scenario never removes a live node. Such a removal would count as a crash.</summary>
    public bool NeverRemovesLiveNodes { get; set; }

    /// <summary>Gets or sets whether the managers keep their state. If not, suspect jobs may share a host after their probation.</summary>
    public bool HasVolumes { get; set; } = true;

    /// <summary>Gets or sets the callback that a poison job uses to crash its host.</summary>
    public Action<SimulatedHost> Crash { get; set; } = static _ => { };

    /// <summary>Gets the number of times a report job has started.</summary>
    public int Reports { get; private set; }

    public bool IsOpen => loop.Now < _openUntil;

    /// <summary>Generates customer traffic for the next 40 seconds.</summary>
    public void Open() => _openUntil = loop.Now + TimeSpan.FromSeconds(40);

    /// <summary>Gets whether the process that held a lease was really killed.</summary>
    public bool WasKilled(string leaseId) =>
        _processes.TryGetValue(leaseId[..leaseId.LastIndexOf('x')], out SimulatedHost? host) && WasKilled(host);

    public void Close() => _openUntil = default;

    public void AddTo(ISwarmBuilder node)
    {
        node.Services.AddSingleton(services => new Branch(this, (SimulatedHost)services.GetRequiredService<IMailboxFactory>()));
        node.AddJobQueue("order")
            .AddJob<Order, OrderHandler>(static job =>
            {
                job.Queue = "order";
                job.Retry.Delay = TimeSpan.FromSeconds(1);
                job.Retry.MaxRetries = 3;
            })
            .AddJobQueue("report")
            .AddJob<Report, ReportHandler>(static job =>
            {
                job.Queue = "report";
                job.Retention = TimeSpan.FromSeconds(1);
            })
            .AddKeyedWork<Shard>("shard", static work => work.Shards = Shards)
            .AddKeyedWork<Tenant>("tenant")
            .AddKeyedWork<Device>("d")
            .AddLocks();
        node.Services.AddHostedService<Customers>();
        AddOffice(node);
    }

    /// <summary>Finds the process that is running a claim.</summary>
    public SimulatedHost? FindHolder(string id) => _holders.FindLast(h => h.Name == id && !h.Host.Crashed)?.Host;

    /// <summary>Sets the number of devices.</summary>
    public static Task SetDevicesAsync(IServiceProvider host, int count) =>
        host.GetRequiredService<IKeySet<Device>>().SetAsync(Enumerable.Range(0, count).Select(static number => $"{number}"));

    /// <summary>Enqueues a job that runs for the given time and then optionally crashes its process.</summary>
    public static Task<EnqueueResult> EnqueueReportAsync(
        IServiceProvider host,
        string key,
        TimeSpan time,
        bool crashes,
        TimeSpan delay = default,
        int bytes = 0
    ) =>
        host.GetRequiredService<IJobClient>()
            .EnqueueAsync(new Report(time, crashes, new string('x', bytes)), new() { UniqueKey = key, Delay = delay });

    /// <summary>Places a few orders now, so that a fault catches a call in flight.</summary>
    public async Task OrderWithoutIdsAsync(IServiceProvider host)
    {
        Order[] orders = [.. Enumerable.Range(_lastNumber + 1, 3).Select(static number => new Order($"order-{number}", number))];
        _lastNumber += orders.Length;
        try
        {
            IReadOnlyList<EnqueueResult> results = await host.GetRequiredService<IJobClient>().EnqueueManyAsync(orders);
            _accepted.UnionWith(results.Select(static result => result.Id));
        }
        catch (Exception e)
        {
            Require(IsExpectedError(e), $"a customer got {e}");
        }
    }

    public static Task DeleteReportAsync(IServiceProvider host, string key) =>
        host.GetRequiredService<IJobManager>().DeleteAsync(JobId.Create("report", key));

    /// <summary>
    /// Records which processes have been assigned each order. The leader may assign one to a process that just crashed and cannot tell that
    /// it never ran.
    /// </summary>
    public void RecordHolders(StoreView state)
    {
        if (state == _lastRecorded)
        {
            return;
        }

        _lastRecorded = state;
        string[] longRunning = ["key/shard/", "leader/"];
        foreach (Api.Objects.Resource resource in longRunning.SelectMany(prefix => state.ResourcesByKind(ClaimRecords.ClaimKind, prefix)))
        {
            if (ClaimRecords.ReadClaim(resource) is { } claim && claim.CountLostHosts() == CrashPolicy.MaxCrashes)
            {
                _explainedCrashes.UnionWith([.. claim.Crashes.CrashedLeaseIds, .. claim.Crashes.LostLeaseIds]);
            }
        }

        foreach (Claim order in state.ResourcesByKind(ClaimRecords.ClaimKind, "job/order/").Select(ClaimRecords.ReadClaim).OfType<Claim>())
        {
            // Include lost leases, since a lease can be assigned an order and expire between two calls to this method.
            foreach (string leaseId in (order.Crashes?.LostLeaseIds ?? []).Append(order.LeaseId))
            {
                if (ClaimRecords.FindLease(state, leaseId) is { } lease && _processes.TryGetValue(lease.ProcessId, out SimulatedHost? host))
                {
                    _hostsByJob.TryAdd(order.Key, []);
                    _hostsByJob[order.Key].Add(host);
                }
            }
        }
    }

    /// <summary>Describes a condition that should hold once faults stop but doesn't yet, or returns null if there is none.</summary>
    public string? FindProblem(StoreView state)
    {
        Claim[] claims = [.. state.ResourcesByKind(ClaimRecords.ClaimKind).Select(ClaimRecords.ReadClaim).OfType<Claim>()];
        Claim[] failed = Array.FindAll(claims, static c => c is { Work: "job/order", State: Claim.Types.State.Failed });
        if (Array.Find(failed, c => _hostsByJob.GetValueOrDefault(c.Key, []).Count(WasKilled) < CrashPolicy.MaxCrashes) is { } innocent)
        {
            return $"a healthy job failed even though fewer than three processes crashed while running it: {innocent}";
        }

        IEnumerable<string> abandoned = failed.Select(GetJobId);
        if (_accepted.Except(_completed).Except(abandoned).FirstOrDefault() is { } lost)
        {
            return $"the accepted job {lost} has not run: {Array.Find(claims, c => GetJobId(c) == lost)}";
        }

        if (
            Array.Find(claims, static c =>
                c is { Work: ClaimIds.Locks } or { Work: "job/order" or "job/report", State: <= Claim.Types.State.Running }
            ) is
            { } open
        )
        {
            return $"a claim is still open: {open}";
        }

        if ((FindOfficeProblem(state) ?? FindHistoryProblem(state, claims)) is { } problem)
        {
            return problem;
        }

        if (_waits.Find(static wait => !wait.Host.Crashed) is { Host: not null } stuck)
        {
            return $"a caller on {stuck.Host.Name} is still waiting for job {stuck.JobId}, which has finished";
        }

        string[] stored = [.. claims.Where(static c => ClaimIds.GetKind(c.Work) == WorkKind.Keyed).Select(ClaimIds.Of)];
        string[] running = [.. _holders.Where(static h => !h.Host.Crashed).Select(static h => h.Name).Order(StringComparer.Ordinal)];
        if (stored.Length < Shards || !stored.SequenceEqual(running))
        {
            return $"the keys are {string.Join(", ", stored)}, but these are running: {string.Join(", ", running)}";
        }

        if (claims.Where(static c => ClaimIds.GetKind(c.Work) == WorkKind.Keyed).FirstOrDefault(key => !IsFoundByAll(key)) is { } hidden)
        {
            return $"a host would send or accept requests for this key on the wrong node: {hidden}";
        }

        string? wrong = _tenants.Keys.FirstOrDefault(tenant => _tenants[tenant] != stored.Contains($"key/tenant/{tenant}"));
        return wrong is null ? null : $"the last acknowledged change to tenant {wrong} was lost";
    }

    private static string GetJobId(Claim claim) => $"{ClaimIds.GetName(claim.Work)}:{claim.Key}";

    // ResourceExhausted is expected because a fault can use up the cluster's memory.
    private static bool IsExpectedError(Exception error) =>
        error is SwarmException { Code: SwarmErrorCode.Unavailable or SwarmErrorCode.ResourceExhausted } or OperationCanceledException;

    private string? FindHistoryProblem(StoreView state, Claim[] claims)
    {
        long bytes = state.ResourcesByKind(HistoryRecords.Kind).Sum(ClaimRecords.GetSize);
        if (bytes > state.All<Api.Objects.Node>().Max(static node => MemoryBudget.Of([node]).Bytes) / 10)
        {
            return $"the history uses {bytes} bytes";
        }

        Claim[] succeeded = Array.FindAll(claims, static c => c is { Work: "job/call", State: Claim.Types.State.Succeeded });
        if (
            Array.Find(succeeded, static c => c.Job.LastRun is not { Outcome: JobRun.Types.Outcome.Succeeded, Host.Length: > 0 }) is
            { } unknown
        )
        {
            return $"a job has no record of its last attempt: {unknown}";
        }

        // Call jobs are retained for an hour, so during the first hour the history count must match exactly.
        var sums = new PeriodSums(byHour: true, ClaimLimits.MaxHistoryHours, loop.Now.ToUnixTimeMilliseconds());
        long start = sums.KnownSinceMs;
        (JobPeriod total, long knownSince) = sums.Add(state, ClaimRecords.FindWork(state, "job/call") ?? new() { Work = "job/call" });
        bool isCorrect =
            loop.Now - _created < TimeSpan.FromHours(1) ? total.Succeeded == succeeded.Length : total.Succeeded >= succeeded.Length;
        return isCorrect || WasClockSet || knownSince > start ? null : $"the history counts {total.Succeeded} of {succeeded.Length} calls";
    }

    private bool IsFoundByAll(Claim key)
    {
        string id = ClaimIds.Of(key);
        _runners.RemoveAll(static r => r.Host.Crashed);
        return _runners.TrueForAll(r => r.Runner.Owners.Find(id)?.NodeId == key.NodeId)
            && _runners.Count(r => r.Runner.LocalKeys.Find(id) is not null) == 1;
    }

    private bool WasKilled(SimulatedHost host) => host.Crashed && !_stops.GetValueOrDefault(host).IsCancellationRequested;

    private void OnAttempt(SimulatedHost host, JobAttempt attempt)
    {
        ClaimRun run = ((HostedAttempt)attempt).Run!;
        _hostsByJob.TryAdd(attempt.UniqueKey, []);
        _hostsByJob[attempt.UniqueKey].Add(host);
        CrashRecord crashes = run.Claim.Crashes ?? new();
        Require(
            !NeverRemovesLiveNodes || crashes.CrashCount <= _stops.Keys.Count(WasKilled),
            $"{run.Id} is blamed for more crashes than occurred"
        );
        if (crashes.CrashedLeaseIds.Count > 0)
        {
            _suspects.RemoveAll(other =>
                other.Host.Crashed || !other.Run.IsHeld || _explainedCrashes.Overlaps(other.Run.Claim.Crashes.CrashedLeaseIds)
            );
            bool isAlone = !_suspects.Exists(other =>
                other.Host == host
                && Math.Max(other.Run.Claim.Crashes.CrashedLeaseIds.Count, crashes.CrashedLeaseIds.Count) > 1
                && !MayShare(other.Run.Claim.Crashes, other.StartedAt)
            );
            Require(isAlone || !run.IsHeld, $"{run.Id} shares {host.Name} with another suspect after two crashes");
            _suspects.Add((host, run, loop.Now));
        }

        // Without volumes, one host may have to run all suspects, so an isolated job has it to itself only for its probation.
        bool MayShare(CrashRecord other, DateTimeOffset startedAt) =>
            !HasVolumes
            && loop.Now - startedAt >= TimeSpan.FromSeconds(15)
            && Math.Max(other.SharedCrashes, crashes.SharedCrashes) < ClaimEntry.MaxSharedCrashes;
    }

    private bool WasPaused(SimulatedHost host) => loop.Now - host.PausedUntil <= StopTime;

    // Work can't stop while it is waiting for a thread pool thread.
    private bool WasBusy(SimulatedHost host) => host.Load.IsPoolWaiting || loop.Now - host.Load.LastPoolWait <= StopTime;

    private void Require(bool holds, string problem)
    {
        if (!holds)
        {
            Violation ??= $"{loop.Now:HH:mm:ss.fff} {problem}";
        }
    }

    private Holder Enter(string name, long token, SimulatedHost host, Func<bool> isHeld, CancellationToken stop)
    {
        _tokens.TryAdd(name, []);
        Require(_tokens[name].Add(token), $"{name} started twice with token {token}");
        var holder = new Holder(this, name, host, IsNewest: token == _tokens[name].Max, isHeld, stop);
        Require(holder.IsNewest || !isHeld(), $"{name} is held on {host.Name} with stale token {token}");
        Require(
            holder.IsNewest || WasPaused(host) || stop.IsCancellationRequested,
            $"{name} started on {host.Name} with stale token {token}"
        );
        foreach (Holder other in _holders.Where(h => holder.IsNewest && h.Name == name && !h.Host.Crashed))
        {
            string started = $"{name} started on {host.Name}, but {other.Host.Name}";
            Require(!other.IsHeld(), $"{started} believes that it still holds it");
            Require(other.Stop.IsCancellationRequested || WasPaused(other.Host), $"{started} has not canceled its token");
            Require(WasPaused(other.Host) || WasBusy(other.Host), $"{started} is still running it");
        }

        if (_shardStopTimes.Remove(name, out DateTimeOffset end) && loop.Now - end > LongestGap)
        {
            LongestGap = loop.Now - end;
        }

        _holders.Add(holder);
        return holder;
    }

    private void Leave(Holder holder)
    {
        _holders.Remove(holder);
        if (holder.Name.StartsWith("key/shard/", StringComparison.Ordinal))
        {
            _shardStopTimes[holder.Name] = loop.Now;
        }
    }

    private sealed record Order(string Group, int Number);

    private sealed record Report(TimeSpan Time, bool Crashes, string Text);

    private sealed record Holder(
        SimulatedShop Shop,
        string Name,
        SimulatedHost Host,
        bool IsNewest,
        Func<bool> IsHeld,
        CancellationToken Stop
    ) : IDisposable
    {
        public void Dispose() => Shop.Leave(this);
    }

    private sealed record Branch(SimulatedShop Shop, SimulatedHost Host)
    {
        public Holder Enter(string name, long token, Func<bool> isHeld, CancellationToken stop) =>
            Shop.Enter(name, token, Host, isHeld, stop);

        public bool OneIn(int count) => Shop._random.Next(count) == 0;

        public TimeSpan UpTo(double seconds) => Shop._random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromSeconds(seconds));

        public async Task WorkAsync(double maxSeconds, CancellationToken stop)
        {
            try
            {
                await Task.Delay(UpTo(maxSeconds), Host.Time, stop);
            }
            catch (OperationCanceledException)
            {
                await Task.Delay(UpTo(StopTime.TotalSeconds), Host.Time, CancellationToken.None);
                throw;
            }
        }
    }

    private sealed class OrderHandler(Branch branch) : IJobHandler<Order>
    {
        public async Task HandleAsync(Order job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            SimulatedShop shop = branch.Shop;
            using Holder holder = branch.Enter(job.Group, attempt.FencingToken, () => attempt.IsHeld, cancellationToken);
            shop.OnAttempt(branch.Host, attempt);

            // Customers never retry, so a second job can only come from the host's own resend.
            shop.RequireOneJob($"the call for order {job.Number}", attempt);
            if (holder.IsNewest)
            {
                shop.Require(job.Number >= shop._lastByGroup.GetValueOrDefault(job.Group), $"{job} runs after a later job");
                shop._lastByGroup[job.Group] = job.Number;
            }

            // Every third order completes immediately, so it may be gone before the caller gets a response.
            if (job.Number % 3 > 0)
            {
                await branch.WorkAsync(branch.OneIn(7) ? 30 : 2, cancellationToken);
            }

            if (attempt.Number < 3 && branch.OneIn(5))
            {
                throw new IOException("the mail server is busy");
            }

            shop._completed.Add(attempt.JobId);
        }
    }

    private sealed class ReportHandler(Branch branch) : IJobHandler<Report>
    {
        public async Task HandleAsync(Report job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            using Holder holder = branch.Enter(attempt.UniqueKey, attempt.FencingToken, () => attempt.IsHeld, cancellationToken);
            branch.Shop.OnAttempt(branch.Host, attempt);
            branch.Shop.Reports++;
            await Task.Delay(job.Time, branch.Host.Time, cancellationToken);
            if (job.Crashes)
            {
                CrashRecord crashes = ((HostedAttempt)attempt).Run!.Claim.Crashes ?? new();
                string[] lost = [.. crashes.CrashedLeaseIds, .. crashes.LostLeaseIds];
                branch.Shop._explainedCrashes.UnionWith(lost.Length + 1 == CrashPolicy.MaxCrashes ? lost : []);
                branch.Shop.Crash(branch.Host);
                await Task.Delay(Timeout.InfiniteTimeSpan, branch.Host.Time, CancellationToken.None);
            }
        }
    }

    private sealed class Shard(Branch branch, KeyContext key) : SimulatedService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            SimulatedShop shop = branch.Shop;
            using Holder holder = branch.Enter($"key/shard/{key.Key}", key.FencingToken, () => key.IsHeld, stoppingToken);
            int position = int.Parse("0" + key.Checkpoint, CultureInfo.InvariantCulture);
            shop.Require(
                !holder.IsNewest || position >= shop._checkpoints.GetValueOrDefault(key.Key),
                $"shard {key.Key} has lost a checkpoint"
            );
            while (true)
            {
                await branch.WorkAsync(30, stoppingToken);
                if (shop.IsOpen)
                {
                    position++;
                    await key.SaveCheckpointAsync($"{position}", stoppingToken);
                    shop._checkpoints[key.Key] = Math.Max(position, shop._checkpoints.GetValueOrDefault(key.Key));
                }
            }
        }
    }

    private sealed class Tenant(Branch branch, KeyContext key) : SimulatedService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            using Holder holder = branch.Enter($"key/tenant/{key.Key}", key.FencingToken, () => key.IsHeld, stoppingToken);
            do
            {
                await branch.WorkAsync(60, stoppingToken);
            } while (!branch.Shop.IsOpen);

            throw new IOException("the database of the tenant is down");
        }
    }

    private sealed class Device(Branch branch, KeyContext key) : SimulatedService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            branch.Host.Load.Spend(DeviceStartCost);
            using Holder holder = branch.Enter($"key/d/{key.Key}", key.FencingToken, () => key.IsHeld, stoppingToken);
            await Task.Delay(Timeout.InfiniteTimeSpan, branch.Host.Time, stoppingToken);
        }
    }

    private sealed class Customers(
        Branch branch,
        IJobClient jobs,
        IJobManager manager,
        IKeySet<Tenant> tenants,
        IClusterLocks locks,
        ClaimRunner runner,
        IHostApplicationLifetime lifetime
    ) : SimulatedService
    {
        private readonly SimulatedShop _shop = branch.Shop;
        private readonly string _group = $"group-{++branch.Shop._lastNumber}";
        private int _failures;

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            _shop._runners.Add((branch.Host, runner));
            _shop._allRunners.Add(runner);
            _shop._processes[runner.ProcessId] = branch.Host;
            _shop._stops.Add(branch.Host, lifetime.ApplicationStopping);
            Func<Task>[] actions = [OrderAsync, OrderAsync, ChangeTenantAsync, ImportAsync];
            while (true)
            {
                await branch.WorkAsync(4, lifetime.ApplicationStopping);
                bool isInService = _shop.IsInService(branch.Host);
                try
                {
                    await (_shop.IsOpen ? actions[_shop._random.Next(actions.Length)]() : Task.CompletedTask);
                }
                catch (Exception e)
                {
                    _shop.Require(IsExpectedError(e), $"a customer got {e}");

                    // The call's outcome is unknown, so later jobs in this group would have no defined order. Switch to a new group.
                    _failures++;
                    _shop.FailedCalls += isInService && _shop.IsInService(branch.Host) ? 1 : 0;
                }
            }
        }

        private async Task OrderAsync()
        {
            int number = ++_shop._lastNumber;
            string? group = branch.OneIn(2) ? $"{_group}-{_failures}" : null;
            var options = new EnqueueOptions
            {
                UniqueKey = branch.OneIn(2) ? $"order-{number}" : null,
                Group = group,
                Delay = branch.UpTo(branch.OneIn(4) ? 10 : 0),
            };
            string id = (await jobs.EnqueueAsync(new Order(group ?? $"order-{number}", number), options)).Id;
            _shop._accepted.Add(id);
            if (options.UniqueKey is not null)
            {
                _ = WaitAsync(id);
            }
        }

        private async Task WaitAsync(string id)
        {
            _shop._waits.Add((branch.Host, id));
            try
            {
                await manager.WaitAsync(id, lifetime.ApplicationStopping);
                _shop.Require(_shop._completed.Contains(id), $"the wait for {id} returned before the job completed");
            }
            catch (Exception e)
            {
                // FindProblem checks whether a job failure was justified.
                bool isExpected =
                    e is SwarmException { Code: SwarmErrorCode.Unavailable } or OperationCanceledException or JobFailedException;
                _shop.Require(isExpected || (_shop.IsForgottenEarly(e) && _shop._completed.Contains(id)), $"a waiting customer got {e}");
            }
            finally
            {
                _shop._waits.Remove((branch.Host, id));
            }
        }

        private async Task ChangeTenantAsync()
        {
            string tenant = $"{_group}-{_failures}";
            _shop._tenants.Remove(tenant, out bool exists);
            await (exists ? tenants.RemoveAsync(tenant) : tenants.AddAsync(tenant));
            _shop._tenants[tenant] = !exists;
        }

        private async Task ImportAsync()
        {
            await using IClusterLock? held = await locks.TryAcquireAsync("import", branch.UpTo(branch.OneIn(3) ? 0 : 15));
            if (held is not null)
            {
                using Holder holder = branch.Enter("import", held.FencingToken, () => held.IsHeld, held.Lost);
                await branch.WorkAsync(branch.OneIn(5) ? 15 : 1, held.Lost);
            }
        }
    }
}
