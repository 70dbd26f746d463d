// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>A queue whose jobs are JSON, and go to an <see cref="IJobHandler{TJob}"/>.</summary>
/// <typeparam name="TJob">The type of the jobs.</typeparam>
internal sealed class TypedQueueWork<TJob>(
    string id,
    JobQueueOptions options,
    JsonTypeInfo<TJob> json,
    Func<IServiceProvider, IJobHandler<TJob>> getHandler,
    IServiceScopeFactory scopes,
    CronSchedule? cron
) : QueueWork(id, options, scopes, cron)
{
    /// <exception cref="ArgumentException">The job is too large.</exception>
    public ByteString Serialize(TJob job)
    {
        ArgumentNullException.ThrowIfNull(job);
        if (
            json is { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null }
            && job.GetType() != typeof(TJob)
            && !typeof(TJob).IsValueType
        )
        {
            throw new ArgumentException(
                $"A {job.GetType().Name} would arrive as a {typeof(TJob).Name}, without its own members. Add [JsonDerivedType] to {typeof(TJob).Name}.",
                nameof(job)
            );
        }

        byte[] data = JsonSerializer.SerializeToUtf8Bytes(job, json);
        if (data.Length > ClaimLimits.MaxArgumentBytes)
        {
            throw new ArgumentException(
                $"The JSON of the job has {data.Length} bytes, but the limit is {ClaimLimits.MaxArgumentBytes}. "
                    + "Store larger data in your database, and pass its key.",
                nameof(job)
            );
        }

        return UnsafeByteOperations.UnsafeWrap(data);
    }

    protected override Task InvokeAsync(IServiceProvider scope, Claim job, JobAttempt attempt, CancellationToken stop)
    {
        TJob read = Deserialize(job.Data);
        return getHandler(scope).HandleAsync(read, attempt, stop);
    }

    private TJob Deserialize(ByteString data)
    {
        try
        {
            // The leader stores no arguments for a planned time.
            return JsonSerializer.Deserialize(data.IsEmpty ? "{}"u8 : data.Span, json) ?? throw new JsonException("The JSON is null.");
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            string message = $"This version cannot read the job as {typeof(TJob).Name}. Deploy one that can, then retry it. {e.Message}";
            throw new UnreadableJobException(new JsonException(message, e));
        }
    }
}
