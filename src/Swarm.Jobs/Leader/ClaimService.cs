// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Action = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs;

/// <summary>The gRPC service for leases and claims. Runs only on the leader. Thread-safe.</summary>
internal sealed partial class ClaimService : Api.Ext.Claims.ClaimsBase, IAsyncDisposable
{
    // Keeps one caller from filling the writer's queue. A host needs only two writes in flight.
    private const int MaxCallsPerCaller = 16;

    private static readonly TimeSpan MaxReportDelay = TimeSpan.FromMilliseconds(30);
    private readonly ClaimStreamsMachine _streams = new();
    private readonly Dictionary<string, int> _calls = new(StringComparer.Ordinal);
    private readonly Queue<System.Action> _delayed = new();
    private readonly CallOrder _order = new();
    private readonly LeaderMachineRunner _runner;
    private readonly PendingWrites _pending;
    private readonly BulkShare _share;
    private readonly FeatureContext _feature;
    private readonly LeaseRenewals _leases;
    private readonly ILogger _logger;
    private readonly Func<CancellationToken, Task<StoreView>> _read;
    private Task _lastWrite = Task.CompletedTask;

    public ClaimService(
        FeatureContext feature,
        LeaseRenewals leases,
        Mailbox mailbox,
        Func<CancellationToken, Task<StoreView>> read,
        ILogger logger
    )
    {
        _feature = feature;
        _leases = leases;
        _logger = logger;
        _read = read;
        _pending = new PendingWrites(mailbox.Time);
        _share = new BulkShare(mailbox.Time);
        _runner = new LeaderMachineRunner(feature, mailbox, _streams) { AfterStep = HandleNotices };
    }

    public void Start() => _runner.Start();

    public ValueTask DisposeAsync() => _runner.DisposeAsync();

    public override async Task<RenewLeaseResponse> Renew(RenewLeaseRequest request, ServerCallContext context)
    {
        RenewLeaseResponse response = await _leases.RenewAsync(request, FeatureCaller.From(context), context.CancellationToken);
        response.AssignedIndex = _streams.GetAssignedIndex(request.LeaseId);
        response.IsBusy = _pending.IsBusy;
        return response;
    }

    public override Task Follow(FollowClaimsRequest request, IServerStreamWriter<ClaimChanges> responseStream, ServerCallContext context)
    {
        string nodeId = FeatureCaller.From(context).NodeId;
        return _runner.ServeAsync(responseStream, (stream, _) => _streams.Open(stream, request.LeaseId, nodeId), context.CancellationToken);
    }

    public override async Task<ClaimResults> Write(ClaimCommands request, ServerCallContext context)
    {
        using CallSlot slot = Enter($"write {FeatureCaller.From(context).NodeId}");
        return await _pending.TrackAsync(() => WriteAsync(request, context));
    }

    private async Task<ClaimResults> WriteAsync(ClaimCommands request, ServerCallContext context)
    {
        FeatureCaller caller = FeatureCaller.From(context);
        if (request.Commands.Count == 0)
        {
            _runner.Mailbox.Post(SubmitDelayed);
            return new ClaimResults();
        }

        ulong term = _feature.LeadingTerm;
        ClaimResults results = new();
        bool hasWrites = false;
        int share = 0;
        await _runner.Mailbox.RunAsync(async () =>
        {
            share = _share.Admit(request);
            await (
                _streams.CanDelay(request.Commands)
                    ? SubmitWithNextCallAsync(Execute, context.CancellationToken)
                    : SubmitAsync(Execute, context.CancellationToken)
            );
            foreach ((ClaimCommand command, ClaimResult result) in request.Commands.Zip(results.Results))
            {
                if (result.Code == 0)
                {
                    UpdateStreams(command, result.Claim, caller);
                }
            }
        });
        if (!hasWrites)
        {
            // Without a commit, nothing proves that this manager is still the leader, so a result such as "already exists" could be stale.
            await _leases.ConfirmLeadershipAsync(term);
        }

        return results;

        void Execute(ClaimTransaction claims)
        {
            if (request.Sequence is { } sequence)
            {
                _order.Accept(sequence, caller.NodeId, _feature.LeadingTerm, claims.Store);
            }

            var batch = new ClaimCommandBatch(claims, caller, _feature.Managers) { MaxCommands = share };
            bool isRetry = true;
            ClaimResults? receipt = _feature.WriteOnce<ClaimResults>(claims.Store, context, () =>
            {
                isRetry = false;
                results =
                    request.Sequence is not null && request.Sequence.SessionId != 0
                        ? HostSessions.Execute(claims, batch, request, caller.NodeId)
                        : batch.ExecuteAll(request.Commands);
                hasWrites = claims.HasWrites;
                return hasWrites && request.Sequence is null
                    ? new ClaimResults { Results = { results.Results.Select(HostSessions.Summarize) } }
                    : null;
            });
            if (isRetry)
            {
                // The stored receipt omits full claims, so rerun any reads in the call.
                results = new ClaimResults
                {
                    Results =
                    {
                        request.Commands.Zip(receipt!.Results, (command, result) =>
                            command.ActionCase is Action.Get or Action.Watch && !claims.IsFull ? batch.Execute(command) : result
                        ),
                    },
                };
            }
        }
    }

    public override async Task List(
        ListClaimsRequest request,
        IServerStreamWriter<ListClaimsResponse> responseStream,
        ServerCallContext context
    )
    {
        using CallSlot slot = Enter($"list {FeatureCaller.From(context).NodeId}");
        StoreView state = await _read(context.CancellationToken);
        await _runner.Mailbox.RunAsync(() => SendListAsync(state, request, responseStream, context.CancellationToken));
    }

    public override async Task<ListWorkResponse> ListWork(ListWorkRequest request, ServerCallContext context)
    {
        StoreView state = await _read(context.CancellationToken);
        var response = new ListWorkResponse
        {
            Work = { ClaimRecords.GetAllWork(state).Where(KindDeclarations.IsListed) },
            Problems = { WorkProblems.Find(state, _feature.Managers.Members) },
        };
        HostLease[] allLeases = [.. ClaimRecords.GetAllLeases(state)];
        ILookup<string, string> declaredIds = allLeases
            .SelectMany(static lease => lease.Offers)
            .SelectMany(static offer => offer.Schedules, static (_, schedule) => schedule.Id)
            .ToLookup(static id => id, StringComparer.OrdinalIgnoreCase);
        foreach (WorkStatus work in response.Work.Where(static work => work.Schedules > 0))
        {
            // Kind names are lowercase, but schedule IDs keep their case.
            string name = ClaimIds.GetName(work.Work);
            JobSchedule? named = ClaimRecords.FindSchedule(state, declaredIds[name].FirstOrDefault() ?? name);
            work.Schedule = named is { IsDeclared: true } && named.Work == work.Work ? named.Status : null;
        }

        IEnumerable<HostLease> leases = allLeases.Where(static lease => !lease.IsExpired && !lease.IsReplaced);
        foreach ((string work, int hosts) in leases.SelectMany(static lease => lease.Offers).CountBy(static offer => offer.Work))
        {
            response.Hosts.Add(work, (uint)hosts);
        }

        return response;
    }

    public override async Task<ListSchedulesResponse> ListSchedules(ListSchedulesRequest request, ServerCallContext context)
    {
        ClaimErrors.Require(request.Limit is > 0 and <= ClaimLimits.MaxBatch, $"the limit must be between 1 and {ClaimLimits.MaxBatch}");
        using CallSlot slot = Enter($"list {FeatureCaller.From(context).NodeId}");
        StoreView state = await _read(context.CancellationToken);
        string after = ClaimRecords.GetScheduleId(request.After);
        IEnumerable<JobSchedule> schedules = state
            .ResourcesByKind(ClaimRecords.ScheduleKind, ClaimRecords.GetScheduleId(request.Prefix), after)
            .SkipWhile(resource => resource.Id == after)
            .Take((int)request.Limit)
            .Select(ClaimRecords.ReadSchedule)
            .OfType<JobSchedule>()
            .Select(schedule => ScheduledJobs.AddLastJob(state, schedule))
            .Select(schedule => schedule.WithQueue(ClaimRecords.FindWork(state, schedule.Work)?.Queue ?? ""))
            .Select(schedule => ClaimExplanation.RemoveData(schedule, request.WithRuns ? HistoryRecords.FindRuns(state, schedule) : []));
        return new ListSchedulesResponse { Schedules = { schedules } };
    }

    /// <summary>Adds this service's in-memory details to copies of claims.</summary>
    public Task ExplainAsync(IEnumerable<Claim> claims) => _runner.Mailbox.InvokeAsync(() => claims.Select(_streams.Explain).ToList());

    private static void LogFailure(ILogger logger, Claim claim)
    {
        if (ClaimRules.Of(claim.Work).IsJob)
        {
            JobFailed(logger, ClaimIds.Describe(claim), claim.Error);
        }
        else
        {
            string arguments = ClaimRules.Of(claim.Work).IsSingleton ? claim.Work : $"{claim.Work} {claim.Key}";
            WorkQuarantined(logger, ClaimIds.Describe(claim), claim.Error, arguments);
        }
    }

    [LoggerMessage(
        EventId = 257,
        Level = LogLevel.Error,
        Message = "{Work} is {Reason}. Deploy a fix, or run 'swarmctl work retry {Arguments}' (in C#: IWorkManager.RetryAsync)"
    )]
    private static partial void WorkQuarantined(ILogger logger, string work, string reason, string arguments);

    [LoggerMessage(EventId = 250, Level = LogLevel.Error, Message = "{Job} failed and will not run again unless you retry it: {Reason}")]
    private static partial void JobFailed(ILogger logger, string job, string reason);

    private void UpdateStreams(ClaimCommand command, Claim? read, FeatureCaller caller)
    {
        if (command.ActionCase == Action.Progress)
        {
            _streams.SetProgress(caller.NodeId, command);
        }
        else if (read is not null && command.ActionCase is Action.Get or Action.Watch)
        {
            _streams.Explain(read);
            if (command.ActionCase == Action.Watch && read.State is Claim.Types.State.Waiting or Claim.Types.State.Running)
            {
                _runner.Step(_ => _streams.Watch(caller.NodeId, read));
            }
        }
    }

    private async Task SendListAsync(
        StoreView state,
        ListClaimsRequest request,
        IServerStreamWriter<ListClaimsResponse> stream,
        CancellationToken cancellationToken
    )
    {
        WorkStatus? work = ClaimRecords.FindWork(state, request.Work);
        DateTimeOffset now = _runner.Mailbox.Time.GetUtcNow();
        int left = request.Limit == 0 ? int.MaxValue : int.CreateSaturating(request.Limit);
        string after = ClaimIds.Of(request.Work, request.After);
        IEnumerable<Resource> all = state
            .ResourcesByKind(ClaimRecords.ClaimKind, ClaimIds.Of(request.Work, ""), after)
            .SkipWhile(r => r.Id == after);
        foreach (Resource[] chunk in all.Chunk(ClaimLimits.MaxBatch / 2).TakeWhile(_ => left > 0))
        {
            IEnumerable<Claim> selected = chunk
                .Select(ClaimRecords.ReadClaim)
                .OfType<Claim>()
                .Where(claim => claim.Work == request.Work && (request.States.Count == 0 || request.States.Contains(claim.State)))
                .Take(left)
                .Select(claim => _streams.Explain(ClaimExplanation.AddTo(ClaimExplanation.RemoveData(claim), work, now)));
            var response = new ListClaimsResponse { Claims = { selected } };
            left -= response.Claims.Count;
            if (response.Claims.Count > 0)
            {
                await stream.WriteAsync(response, CancellationToken.None);
            }

            // Scanning a long queue takes seconds, so yield the mailbox to writes.
            await _runner.Mailbox.InvokeAsync(static () => true);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    // Group commit: all calls that arrive during one write share the next log entry. An entry costs much more than a command.
    private async Task SubmitAsync(Action<ClaimTransaction> execute, CancellationToken cancellationToken)
    {
        await _lastWrite;
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _lastWrite = ended.Task;
        try
        {
            SubmitDelayed();
            await SubmitNowAsync(execute, cancellationToken);
        }
        finally
        {
            ended.SetResult();
        }
    }

    // Lets a job's completion share a log entry and flush with the next call. It is submitted first, so later commands see it.
    private async Task SubmitWithNextCallAsync(Action<ClaimTransaction> execute, CancellationToken cancellationToken)
    {
        var submitted = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        _delayed.Enqueue(() => submitted.SetResult(SubmitNowAsync(execute, cancellationToken)));
        Task write;
        using (_runner.Mailbox.Time.CreateTimer(_ => _runner.Mailbox.Post(SubmitDelayed), null, MaxReportDelay, Timeout.InfiniteTimeSpan))
        {
            write = await submitted.Task;
        }

        await write;
    }

    private void HandleNotices()
    {
        while (_streams.Notices.TryDequeue(out ClaimStreamsMachine.Notice? notice))
        {
            if (notice is ClaimStreamsMachine.JobFailed failed)
            {
                LogFailure(_logger, failed.Claim);
            }
            else if (notice is ClaimStreamsMachine.WaitBegan)
            {
                SubmitDelayed();
            }
        }
    }

    private void SubmitDelayed()
    {
        while (_delayed.TryDequeue(out System.Action? submit))
        {
            submit();
        }
    }

    private async Task SubmitNowAsync(Action<ClaimTransaction> execute, CancellationToken cancellationToken) =>
        await _feature.SubmitAsync("claims", tx => ClaimTransaction.Run(tx, execute), cancellationToken);

    /// <summary>Reserves one of the caller's concurrent call slots until the result is disposed.</summary>
    /// <exception cref="SwarmException">The caller has too many calls in progress.</exception>
    public CallSlot Enter(string caller)
    {
        lock (_calls)
        {
            int calls = _calls.GetValueOrDefault(caller);
            if (calls == MaxCallsPerCaller)
            {
                throw LoadShedding.Reject("batch", $"this caller has {calls} calls in progress. Wait for them to complete");
            }

            _calls[caller] = calls + 1;
            return new CallSlot(_calls, caller);
        }
    }

    public readonly struct CallSlot(Dictionary<string, int> calls, string caller) : IDisposable
    {
        public void Dispose()
        {
            lock (calls)
            {
                calls[caller]--;
                if (calls[caller] == 0)
                {
                    calls.Remove(caller);
                }
            }
        }
    }
}
