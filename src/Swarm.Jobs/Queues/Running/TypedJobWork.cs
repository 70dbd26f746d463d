// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Hosting;

namespace Swarm.Jobs;

/// <summary>A job kind whose jobs are stored as JSON and processed by an <see cref="IJobHandler{TJob}"/>.</summary>
/// <typeparam name="TJob">The job type.</typeparam>
/// <param name="offer">Describes the kind to the leader.</param>
/// <param name="options">The kind's options.</param>
/// <param name="services">The application's services.</param>
/// <param name="json">The job's JSON contract.</param>
/// <param name="getHandler">Resolves the handler from a scope, or null if this host only enqueues.</param>
internal sealed class TypedJobWork<TJob>(
    WorkOffer offer,
    JobOptions options,
    IServiceProvider services,
    JsonTypeInfo<TJob> json,
    Func<IServiceProvider, IJobHandler<TJob>>? getHandler
) : JobWork(offer, options, services)
{
    private readonly StoredJson<TJob> _stored = json.ForStorage();

    public override bool IsOffered => getHandler is not null && base.IsOffered;

    /// <exception cref="ArgumentException">The job is too large, or would not be read back whole.</exception>
    public ByteString Serialize(TJob job)
    {
        ArgumentNullException.ThrowIfNull(job);
        ReadOnlyMemory<byte> data = _stored.Serialize(job);
        if (data.Length > ClaimLimits.MaxArgumentBytes)
        {
            throw new ArgumentException(
                $"The serialized job is {data.Length} bytes, but the limit is {ClaimLimits.MaxArgumentBytes}. "
                    + "Store larger data in your database, and pass its key.",
                nameof(job)
            );
        }

        try
        {
            _stored.RequireRoundTrip(job, data);
        }
        catch (Exception e) when (e is JsonException or NotSupportedException or InvalidOperationException)
        {
            // A host that only enqueues may use another type than the handler does.
            if (getHandler is not null)
            {
                throw new ArgumentException($"This {typeof(TJob).Name} could not be read back. {e.Message}", nameof(job), e);
            }
        }

        return UnsafeByteOperations.UnsafeWrap(data);
    }

    public override object Read(JobRecord job)
    {
        // EmptyJob accepts any JSON, so without this check a schedule would silently consume jobs left by an earlier kind with the same
        // name.
        if (typeof(TJob) == typeof(EmptyJob) && !job.Arguments.IsEmpty && !job.Arguments.Span.SequenceEqual("{}"u8))
        {
            const string Message = "This job has arguments, but on this host its kind name belongs to a schedule. Rename the schedule.";
            throw new UnreadableJobException(new JsonException(Message));
        }

        // Conversely, a job type whose members all have defaults would accept a schedule's empty job.
        if (typeof(TJob) != typeof(EmptyJob) && job.Occurrence is not null && job.Arguments.IsEmpty)
        {
            const string Message =
                "This job was enqueued by a schedule, but this host has a job kind with the same name. Rename the schedule.";
            throw new UnreadableJobException(new JsonException(Message));
        }

        return Deserialize(job.Arguments, json)!;
    }

    /// <exception cref="UnreadableJobException">This version of the application cannot deserialize the job.</exception>
    public static TJob Deserialize(ByteString data, JsonTypeInfo<TJob> json)
    {
        try
        {
            // A schedule without arguments stores an empty payload.
            return MessageJson.Deserialize(data.IsEmpty ? "{}"u8.ToArray() : data.Memory, json);
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            string message = $"This version cannot read the job as {typeof(TJob).Name}. Deploy one that can, then retry it. {e.Message}";
            throw new UnreadableJobException(new JsonException(message, e));
        }
    }

    protected override Task CallHandlerAsync(IServiceProvider scope, object job, JobAttempt attempt, CancellationToken stop) =>
        getHandler is null
            ? throw new InvalidOperationException($"This host has no handler for {typeof(TJob).Name}. Pass one to AddJob.")
            : getHandler(scope).HandleAsync((TJob)job, attempt, stop);
}
