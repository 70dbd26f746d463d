// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.RequestedRun.Types.State;

namespace Swarm.Manager;

/// <summary>
/// Stores the runs that programs have requested, and the number of the last attempt of each job. The name of each resource is the kind, the
/// id of the job and the id of the request, with dots between them.
/// </summary>
internal static class JobRequests
{
    /// <summary>The kind of the resources, and the name of the extension that defines this kind.</summary>
    public const string Kind = "swarm.ext.v1.job";

    /// <summary>The maximum number of requested runs of one job that have not ended.</summary>
    public const int MaxOpen = 100;

    /// <summary>The maximum number of requests of one job, with the results of the runs that have ended.</summary>
    public const int MaxStored = 2 * MaxOpen;

    private const int MaxIdLength = 64;
    private const int MaxArgumentBytes = 4096;

    // The id of a request cannot contain a hyphen.
    private const string LastNumber = "last-number";

    /// <summary>Stores a request, if the job has no request with this id.</summary>
    /// <exception cref="SwarmException">The request is not valid, there is no such job, or too many runs wait.</exception>
    public static RequestedRun Add(IStoreTransaction tx, StartJobRequest request)
    {
        LabelValues.Require(
            request.Id.Length is > 0 and <= MaxIdLength && request.Id.All(char.IsAsciiLetterOrDigit),
            $"the id of a request must have 1 to {MaxIdLength} letters and digits"
        );
        LabelValues.Require(
            Encoding.UTF8.GetByteCount(request.Argument) <= MaxArgumentBytes,
            $"the argument of a job can have at most {MaxArgumentBytes} bytes. Store larger data in your database, and pass its key"
        );
        Service job = RequireJob(tx, request.Job);
        if (Find(tx, job.Id, request.Id) is { } known)
        {
            return known;
        }

        List<(Resource Resource, RequestedRun Run)> all = Read(tx, job.Id);
        if (all.Count(static r => r.Run.State <= State.Started) >= MaxOpen)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"the job '{request.Job}' already has {MaxOpen} requested runs that have not ended. Try again later"
            );
        }

        // The runs end in the order of their requests, so the first requests have ended.
        foreach ((Resource old, _) in all.Take(all.Count + 1 - MaxStored))
        {
            tx.Remove<Resource>(old.Id);
        }

        var run = new RequestedRun { Argument = request.Argument, Position = all.Count == 0 ? 0 : all[^1].Run.Position + 1 };
        Write(tx, GetPrefix(job.Id) + request.Id, run);
        return run;
    }

    /// <summary>Gets a requested run.</summary>
    /// <exception cref="SwarmException">There is no such job, or no such request.</exception>
    public static RequestedRun Get(IStoreReader state, GetJobRunRequest request) =>
        Find(state, RequireJob(state, request.Job).Id, request.Id)
        ?? throw new SwarmException(
            SwarmErrorCode.NotFound,
            $"the job '{request.Job}' has no request with this id. A job keeps its last {MaxStored} requests"
        );

    /// <summary>Gets the id of the job to which a resource belongs. Null if the resource has another kind.</summary>
    public static string? GetJobId(Resource resource) =>
        resource.Kind == Kind && resource.Annotations?.Name.Split('.') is [.., var job, _] ? job : null;

    /// <summary>Gets all resources of a job.</summary>
    public static List<Resource> GetResources(IStoreReader state, string jobId) =>
        [.. state.ByNamePrefix<Resource>(GetPrefix(jobId)).Where(static r => r.Kind == Kind)];

    /// <summary>Gets whether a requested run of a job waits or runs.</summary>
    public static bool HasOpen(IStoreReader state, string jobId) => Read(state, jobId).Exists(static r => r.Run.State <= State.Started);

    /// <summary>Gets the write that stores the result of a requested run. Null if no such run has ended.</summary>
    public static Action<IStoreTransaction>? PlanResult(Service job, IStoreReader head)
    {
        if (FindFirst(head, job.Id, State.Started) is not ({ } resource, { } started))
        {
            return null;
        }

        if (!JobProgress.HasRunEnded(job, started.Run, head, out string? error))
        {
            return null;
        }

        var result = new RequestedRun
        {
            State = error is null ? State.Succeeded : State.Failed,
            Position = started.Position,
            Run = started.Run,
            Error = error ?? "",
        };
        return tx => Write(tx, resource.Annotations.Name, result);
    }

    /// <summary>Gets the write that starts the next requested run. Null if no run waits, or if the current run has not ended.</summary>
    public static Action<IStoreTransaction>? PlanStart(Service job, IStoreReader head)
    {
        if (FindFirst(head, job.Id, State.Waiting) is not ({ } resource, { } waiting) || !JobProgress.Of(job, head).HasEnded)
        {
            return null;
        }

        return tx =>
        {
            Service started = job.WithJobStatus(JobRuns.StartNext(job, tx.Now));
            waiting.State = State.Started;
            waiting.Run = started.GetRun();
            tx.Update(started);
            Write(tx, resource.Annotations.Name, waiting);
        };
    }

    /// <summary>Adds the number of the attempt and the argument of the run to the labels of a new task.</summary>
    /// <remarks>
    /// The number is the current time in milliseconds since 1970, or the last number plus one if that is higher. So the numbers also grow
    /// if the job is created again, or if a new cluster replaces the cluster.
    /// </remarks>
    public static void AddLabels(IStoreTransaction tx, Service job, Annotations task)
    {
        if (FindFirst(tx, job.Id, State.Started) is (_, { } requested) && requested.Run == job.GetRun())
        {
            task.Labels[JobRuns.ArgumentLabel] = requested.Argument;
        }
        else if (IsUnwanted(job, tx))
        {
            return;
        }

        string name = GetPrefix(job.Id) + LastNumber;
        long last = ManagedKinds.ReadPayload<Int64Value>(tx.GetByName<Resource>(name))?.Value ?? 0;
        long number = Math.Max(last + 1, tx.Now.ToDateTimeOffset().ToUnixTimeMilliseconds());
        Write(tx, name, new Int64Value { Value = number });
        task.Labels[JobRuns.NumberLabel] = number.ToString(CultureInfo.InvariantCulture);
    }

    // A leader of an earlier version starts a run when a job without a schedule is declared. Its tasks have no number, so they fail without
    // doing the work. Their replacements must not do it either.
    private static bool IsUnwanted(Service job, IStoreReader state)
    {
        ClusterTask[] earlier = [.. state.TasksByService(job.Id).Where(t => t.GetRun() == job.GetRun())];
        return !JobSchedule.Has(job.Spec)
            && earlier.Length > 0
            && Array.TrueForAll(earlier, static t => LabelValues.Find(t.Annotations, JobRuns.NumberLabel) is null);
    }

    private static Service RequireJob(IStoreReader state, string name)
    {
        Service? job = state.GetByName<Service>(name);
        if (JobRuns.StartsOnRequest(job?.Spec))
        {
            return job!;
        }

        // The program of a worker can start before a manager has created the job.
        throw job is null
        && state.All<Node>().Any(n => n.Description?.Engine?.Labels.ContainsKey(ApplicationLabels.ServicePrefix + name) == true)
            ? new SwarmException(
                SwarmErrorCode.Unavailable,
                $"no manager has created the job '{name}' yet. Deploy its program on a manager"
            )
            : new SwarmException(SwarmErrorCode.NotFound, $"no program has added a job named '{name}'. Add it with AddJob on all hosts");
    }

    private static string GetPrefix(string jobId) => $"{Kind}.{jobId}.";

    private static RequestedRun? Find(IStoreReader state, string jobId, string id) =>
        ManagedKinds.ReadPayload<RequestedRun>(state.GetByName<Resource>(GetPrefix(jobId) + id));

    private static (Resource? Resource, RequestedRun? Run) FindFirst(IStoreReader state, string jobId, State wanted) =>
        Read(state, jobId).Find(r => r.Run.State == wanted);

    private static List<(Resource Resource, RequestedRun Run)> Read(IStoreReader state, string jobId) =>
        [
            .. from resource in GetResources(state, jobId)
            let run = ManagedKinds.ReadPayload<RequestedRun>(resource)
            where run is not null
            orderby run.Position
            select (resource, run),
        ];

    private static void Write(IStoreTransaction tx, string name, IMessage payload) =>
        ManagedKinds.Write(tx, Kind, "The requested runs of jobs. The managers write these resources.", name, payload);
}
