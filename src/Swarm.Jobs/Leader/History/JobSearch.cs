// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using JobList = Swarm.Api.Ext.ListJobsRequest.Types.List;
using Match = Swarm.Api.Ext.ListMatchesResponse.Types.Match;
using Outcome = Swarm.Api.Ext.JobRun.Types.Outcome;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Searches a committed snapshot for jobs on behalf of one call, periodically yielding its mailbox. Not thread-safe.</summary>
/// <param name="index">Provides the ids of running and failing jobs. May be ahead of the snapshot.</param>
/// <param name="mailbox">The caller's mailbox.</param>
/// <param name="cancellationToken">Cancels the search.</param>
internal sealed class JobSearch(StoreView state, IndexReader index, Mailbox mailbox, CancellationToken cancellationToken)
{
    private const int StepsPerTurn = 2_000;
    private const int MaxRuns = 500;
    private const int MaxMembers = 100;
    private const int MaxMatches = ClaimLimits.MaxBatch;
    private const int LeadingMatchesPerKind = 5;

    private static readonly MessageParser<ClaimFilterFields> FilterFields = ClaimFilterFields.Parser.WithDiscardUnknownFields(true);

    private int _steps;

    /// <summary>Reconstructs a claim for a job that exists only in the history.</summary>
    public static Claim ToClaim(string work, JobRun run) =>
        new()
        {
            Work = work,
            Key = run.Key,
            State = run.Outcome switch
            {
                Outcome.Succeeded => State.Succeeded,
                Outcome.Failed => State.Failed,
                _ => State.Canceled,
            },
            SinceMs = run.EndedMs,
            Failures = run.Failures,
            Error = UntrustedText.Truncate(UntrustedText.Sanitize(run.Error), ClaimLimits.MaxErrorLength),
            Job = new()
            {
                AddedMs = run.AddedMs,
                ErrorType = run.ErrorType,
                Partition = run.Partition,
                Occurrence = run.Occurrence,
                Batch = run.Batch,
                LastRun = ClaimExplanation.RemoveData(run.WithError("")),
            },
        };

    /// <exception cref="SwarmException">The page token is invalid.</exception>
    public async Task<ListJobsResponse> ListAsync(ListJobsRequest request, WorkStatus queue, long nowMs)
    {
        var response = new ListJobsResponse();
        IAsyncEnumerable<(Claim Job, string Token)> candidates = request.List switch
        {
            JobList.Waiting => ReadWaitingAsync(request, queue, nowMs),
            JobList.Running => ReadRunningAsync(request),
            JobList.Retrying or JobList.Failed => ReadFailingAsync(request),
            _ => ReadEndedAsync(request),
        };
        await foreach ((Claim job, string token) in candidates)
        {
            if (!IsSelected(request, job))
            {
                continue;
            }

            if (response.Jobs.Count == request.Limit)
            {
                response.NextPageToken = token;
                break;
            }

            response.Jobs.Add(ClaimExplanation.RemoveData(job));
            response.IsArchived.Add(request.List is JobList.Succeeded or JobList.Canceled && IsArchived(job));
        }

        return response;
    }

    /// <summary>Finds a job's recent runs, newest first.</summary>
    public async Task<List<JobRun>> FindRunsAsync(string work, string key, long addedMs)
    {
        List<JobRun> runs =
        [
            .. await FindRunsAsync(work, HistorySeries.Successes, key),
            .. await FindRunsAsync(work, HistorySeries.Failures, key),
            .. await FindRunsAsync(work, HistorySeries.Releases, key),
        ];
        if (!runs.Exists(run => IsWanted(run) && run.Outcome != Outcome.Released))
        {
            runs.InsertRange(0, await FindRunsAsync(work, HistorySeries.Schedules, key));
        }

        List<JobRun> sorted = [.. runs.Where(IsWanted).OrderByDescending(static run => run.EndedMs)];
        return [.. sorted.Where(run => run.AddedMs == sorted[0].AddedMs).Take(MaxRuns)];

        bool IsWanted(JobRun run) => run.Key == key && (addedMs == 0 || run.AddedMs == addedMs);
    }

    /// <summary>Finds some of the jobs in the batch that a job completes, of any kind. Those that need attention come first.</summary>
    public async Task<IEnumerable<Claim>> FindMembersAsync(Claim last)
    {
        string batch = ClaimIds.Of(last);
        byte[] bytes = Encoding.UTF8.GetBytes(batch);
        List<State> order = [State.Failed, State.Running, State.Waiting, State.Canceled, State.Succeeded];
        List<Claim>[] found = [.. order.Select(static _ => new List<Claim>())];
        foreach (Resource resource in state.ResourcesByKind(ClaimRecords.ClaimKind))
        {
            await StepAsync();
            if (Mentions(resource) && HasRoom(FilterFields.ParseFrom(resource.Payload.Value.Span).State))
            {
                Add(ClaimRecords.ReadClaim(resource));
            }
        }

        foreach (WorkStatus work in ClaimRecords.GetAllWork(state).Where(static work => ClaimRules.Of(work.Work).IsJob))
        {
            await AddArchivedAsync(work.Work, HistorySeries.Failures, Outcome.Canceled, State.Canceled);
            await AddArchivedAsync(work.Work, HistorySeries.Successes, Outcome.Succeeded, State.Succeeded);
        }

        return found.SelectMany(static jobs => jobs).Take(MaxMembers).Select(ClaimExplanation.RemoveData);

        bool Mentions(Resource resource) => resource.Payload.Value.Span.IndexOf(bytes) >= 0;

        bool HasRoom(State state) => order.Contains(state) && found[order.IndexOf(state)].Count < MaxMembers;

        // An earlier batch may have had the same ID.
        void Add(Claim? job)
        {
            if (job?.Job?.Batch == batch && ClaimExplanation.GetAddedMs(job) >= ClaimExplanation.GetAddedMs(last))
            {
                found[order.IndexOf(job.State)].Add(job);
            }
        }

        async Task AddArchivedAsync(string work, HistorySeries series, Outcome outcome, State end)
        {
            string prefix = HistoryRecords.GetPrefix(series, work);
            foreach (Resource resource in state.ResourcesByKind(HistoryRecords.Kind, prefix).TakeWhile(_ => HasRoom(end)))
            {
                await StepAsync();
                IEnumerable<JobRun> runs = Mentions(resource) ? HistoryRecords.Read(resource)?.Runs ?? [] : [];
                foreach (Claim job in runs.Where(run => run.Outcome == outcome).Select(run => ToClaim(work, run)).Where(IsArchived))
                {
                    Add(job);
                }
            }
        }
    }

    /// <summary>Finds the IDs that contain some text, ignoring case. <c>KIND:TEXT</c> also finds the jobs of that kind by key.</summary>
    /// <returns>Exact matches, then the first few of each kind, so that one kind cannot hide the others, and then the rest.</returns>
    public async Task<IEnumerable<Match>> FindMatchesAsync(string text)
    {
        string[] all = [.. ClaimRecords.GetAllWork(state).Select(static w => w.Work).Where(static w => ClaimRules.Of(w).IsInBackups)];
        var matches = new List<(int Rank, Match Match)>();
        await AddAsync("", text);
        foreach (string work in all)
        {
            string kind = ClaimIds.GetName(work) + ":";
            if (ClaimRules.Of(work).IsJob && text.StartsWith(kind, StringComparison.OrdinalIgnoreCase))
            {
                await AddAsync(work, text[kind.Length..]);
            }

            await AddAsync(work, text);
        }

        return matches.OrderBy(static found => found.Rank).Select(static found => found.Match).Distinct().Take(MaxMatches);

        async Task AddAsync(string work, string part)
        {
            int limit = Math.Max(LeadingMatchesPerKind, MaxMatches - matches.Count);
            List<string> ids = await FindIdsAsync(work, part, limit);
            matches.AddRange(ids.Select((id, i) => (id == part ? 0 : 1 + (i / LeadingMatchesPerKind), new Match { Work = work, Id = id })));
        }
    }

    /// <summary>Counts search steps, and periodically yields to other calls.</summary>
    public async ValueTask StepAsync(int steps = 1)
    {
        _steps += steps;
        if (_steps >= StepsPerTurn)
        {
            _steps = 0;
            await mailbox.InvokeAsync(static () => true);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private static bool IsSelected(ListJobsRequest request, Claim claim) =>
        IsSelected(request, claim.Job.Partition, claim.SinceMs)
        && (request.Cause == 0 || request.Cause == JobCauses.Of(claim))
        && claim.Error.Contains(request.ErrorText, StringComparison.OrdinalIgnoreCase);

    private static bool IsSelected(ListJobsRequest request, string partition, long sinceMs) =>
        (request.Partition.Length == 0 || request.Partition == partition)
        && sinceMs >= request.FromMs
        && (request.UntilMs == 0 || sinceMs < request.UntilMs);

    private static (long Number, string Id) ReadToken(string token) =>
        token.Split('/', 2) is [var first, var id] && long.TryParse(first, CultureInfo.InvariantCulture, out long number)
            ? (number, id)
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, "the page token is not valid. Start again from the first page");

    private static string CreateToken(long number, string id) => string.Create(CultureInfo.InvariantCulture, $"{number}/{id}");

    // Returns null unless the job is waiting and selected.
    private static Turn? FindTurn(ListJobsRequest request, Resource resource, long nowMs)
    {
        try
        {
            ClaimFilterFields claim = FilterFields.ParseFrom(resource.Payload.Value.Span);
            if (claim is not { State: State.Waiting, Job: { } job } || !IsSelected(request, job.Partition, claim.SinceMs))
            {
                return null;
            }

            long dueMs = job.RunAtMs > 0 ? job.RunAtMs : claim.SinceMs + claim.DelayMs;
            bool isDelayed = dueMs > nowMs && (job.RunAtMs > 0 || claim.DelayMs > 0);
            return new Turn(isDelayed ? dueMs : -job.Priority, claim.Position, resource.Id);
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    // A newer job may have reused the key.
    private bool IsArchived(Claim job) =>
        ClaimRecords.FindClaim(state, ClaimIds.Of(job)) is not { } stored || ClaimExplanation.GetAddedMs(stored) != job.Job.AddedMs;

    // Finds the keys of some work, or schedule IDs if it is empty. An exact match comes first.
    private async Task<List<string>> FindIdsAsync(string work, string text, int limit)
    {
        string kind = work.Length == 0 ? ClaimRecords.ScheduleKind : ClaimRecords.ClaimKind;
        string prefix = work.Length == 0 ? ClaimRecords.GetScheduleId("") : ClaimIds.Of(work, "");
        List<string> ids = state.Get<Resource>(prefix + text) is null ? [] : [text];
        foreach (Resource resource in state.ResourcesByKind(kind, prefix).TakeWhile(_ => ids.Count <= limit))
        {
            await StepAsync();
            if (resource.Id.AsSpan(prefix.Length).Contains(text, StringComparison.OrdinalIgnoreCase))
            {
                ids.Add(resource.Id[prefix.Length..]);
            }
        }

        if (work.Length > 0 && ClaimRules.Of(work).IsJob)
        {
            List<JobRun> runs =
            [
                .. await FindRunsAsync(work, HistorySeries.Successes, text, ignoreCase: true),
                .. await FindRunsAsync(work, HistorySeries.Failures, text, ignoreCase: true),
            ];
            ids.AddRange(runs.Select(static run => run.Key));
        }

        return [.. ids.Distinct(StringComparer.Ordinal).OrderBy(id => id != text).Take(limit)];
    }

    private async Task<List<JobRun>> FindRunsAsync(string work, HistorySeries series, string partOfKey, bool ignoreCase = false)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(partOfKey);
        StringComparison comparison = ignoreCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        var runs = new List<JobRun>();
        foreach (Resource resource in state.ResourcesByKind(HistoryRecords.Kind, HistoryRecords.GetPrefix(series, work)))
        {
            await StepAsync();

            // Searching the raw record is much cheaper than parsing it.
            bool mayMatch = ignoreCase
                ? resource.Payload.Value.ToStringUtf8().Contains(partOfKey, comparison)
                : resource.Payload.Value.Span.IndexOf(bytes) >= 0;
            if (mayMatch && HistoryRecords.Read(resource) is { } record)
            {
                runs.AddRange(record.Runs.Reverse().Where(run => run.Key.Contains(partOfKey, comparison)));
                await StepAsync(record.Runs.Count);
            }
        }

        return runs;
    }

    private async IAsyncEnumerable<(Claim, string)> ReadWaitingAsync(ListJobsRequest request, WorkStatus queue, long nowMs)
    {
        Turn? first = request.PageToken.Length > 0 ? Turn.Parse(request.PageToken) : null;
        string prefix = ClaimIds.Of(request.Work, "");
        byte[] partition = Encoding.UTF8.GetBytes(request.Partition);
        bool needsClaim = request.Cause != 0 || request.ErrorText.Length > 0;

        // One more than a page, which starts the next one.
        SortedSet<Turn> page = [];
        foreach (Resource resource in queue.Waiting == 0 ? [] : state.ResourcesByKind(ClaimRecords.ClaimKind, prefix))
        {
            await StepAsync();
            if (
                resource.Payload.Value.Span.IndexOf(partition) >= 0
                && FindTurn(request, resource, nowMs) is { } turn
                && (first is null || turn.CompareTo(first.Value) >= 0)
                && (page.Count <= request.Limit || turn.CompareTo(page.Max) < 0)
                && (!needsClaim || (ClaimRecords.ReadClaim(resource) is { } claim && IsSelected(request, claim)))
                && page.Add(turn)
                && page.Count > request.Limit + 1
            )
            {
                page.Remove(page.Max);
            }
        }

        foreach (Turn turn in page)
        {
            if (ClaimRecords.FindClaim(state, turn.Id) is { } job)
            {
                yield return (job, turn.ToToken());
            }
        }
    }

    private async IAsyncEnumerable<(Claim, string)> ReadRunningAsync(ListJobsRequest request)
    {
        string first = ClaimIds.Of(request.Work, request.PageToken);
        List<string> ids = await index.ReadAsync(
            (claims, _) =>
                claims
                    .Hosts.Values.Where(host => host.GetLoad(request.Work) > 0)
                    .SelectMany(static host => host.Claims)
                    .Where(claim => claim.Work.Id == request.Work)
                    .Select(static claim => claim.Id)
                    .ToList()
        );
        foreach (string id in ids.Where(id => string.CompareOrdinal(id, first) >= 0).Order(StringComparer.Ordinal))
        {
            await StepAsync();
            if (ClaimRecords.FindClaim(state, id) is { State: State.Running } job)
            {
                yield return (job, job.Key);
            }
        }
    }

    private async IAsyncEnumerable<(Claim, string)> ReadFailingAsync(ListJobsRequest request)
    {
        (long since, string id) = request.PageToken.Length > 0 ? ReadToken(request.PageToken) : (long.MaxValue, "");
        FailingJob? next = new FailingJob(since, id);
        bool isRetrying = request.List == JobList.Retrying;
        while (next is { } first)
        {
            List<FailingJob> jobs = await index.ReadAsync((claims, _) => Take(claims, first));
            next = jobs.Count > StepsPerTurn ? jobs[^1] : null;
            foreach (FailingJob failing in jobs.Take(StepsPerTurn))
            {
                if (ClaimRecords.FindClaim(state, failing.Id) is { } job && job.SinceMs == failing.SinceMs)
                {
                    yield return (job, CreateToken(failing.SinceMs, failing.Id));
                }
            }

            await StepAsync(jobs.Count);
        }

        List<FailingJob> Take(ClaimIndex claims, FailingJob first)
        {
            BacklogIndex? backlog = claims.Work.GetValueOrDefault(request.Work)?.Backlog;
            SortedSet<FailingJob>? ofList = isRetrying ? backlog?.Retrying : backlog?.Failed;
            SortedSet<FailingJob>? all = request.Cause == 0 ? ofList : backlog?.Causes.GetValueOrDefault((request.Cause, isRetrying));
            return all is { Count: > 0 } && first.CompareTo(all.Max) <= 0
                ? [.. all.GetViewBetween(first, all.Max).Take(StepsPerTurn + 1)]
                : [];
        }
    }

    private async IAsyncEnumerable<(Claim, string)> ReadEndedAsync(ListJobsRequest request)
    {
        bool wantsSuccesses = request.List == JobList.Succeeded;
        string prefix = HistoryRecords.GetPrefix(wantsSuccesses ? HistorySeries.Successes : HistorySeries.Failures, request.Work);
        (long last, string first) = request.PageToken.Length > 0 ? ReadToken(request.PageToken) : (0, "");
        foreach (Resource resource in state.ResourcesByKind(HistoryRecords.Kind, prefix, prefix + first))
        {
            IList<JobRun> runs = HistoryRecords.Read(resource)?.Runs ?? [];
            string id = resource.Id[prefix.Length..];
            for (int i = (int)Math.Clamp(id == first ? last : runs.Count, -1, runs.Count - 1); i >= 0; i--)
            {
                if (wantsSuccesses || runs[i].Outcome == Outcome.Canceled)
                {
                    yield return (ToClaim(request.Work, runs[i]), CreateToken(i, id));
                }
            }

            await StepAsync(runs.Count);
        }
    }

    /// <summary>A waiting job's place in its queue. Partitions and limits can still let a later job go first.</summary>
    /// <param name="Rank">The negated priority of a job that is due, or else its due time, which is always greater.</param>
    /// <param name="Position">The position in the queue.</param>
    /// <param name="Id">The claim ID.</param>
    private readonly record struct Turn(long Rank, long Position, string Id) : IComparable<Turn>
    {
        public static Turn Parse(string token)
        {
            (long rank, string rest) = ReadToken(token);
            (long position, string id) = ReadToken(rest);
            return new Turn(rank, position, id);
        }

        public string ToToken() => CreateToken(Rank, CreateToken(Position, Id));

        public int CompareTo(Turn other) =>
            (Rank, Position).CompareTo((other.Rank, other.Position)) is not 0 and int order ? order : string.CompareOrdinal(Id, other.Id);
    }
}
