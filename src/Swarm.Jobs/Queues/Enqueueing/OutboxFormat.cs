// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Converts between enqueue commands and the format in users' databases, which outlives deployments. Thread-safe.</summary>
internal static class OutboxFormat
{
    private const int Version = 1;

    public static OutboxJob Write(ClaimCommand command)
    {
        ClaimCommand.Types.Enqueue enqueue = command.Enqueue;
        JobSpec job = enqueue.Job;
        var options = new OutboxJobOptions
        {
            IsKeyGenerated = job.IsKeyGenerated,
            UniqueUntil = (UniqueUntil)enqueue.UniqueUntil,
            OnConflict = enqueue.ReplacesWaiting ? OnConflict.Replace : OnConflict.Keep,
            Group = NullIfEmpty(job.Group),
            Partition = NullIfEmpty(job.Partition),
            Priority = job.Priority,
            Delay = TimeSpan.FromMilliseconds(job.DelayMs),
            RunAt = job.RunAtMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(job.RunAtMs),
            After = enqueue.After.Split('/', 3) is [_, var kind, var key] ? JobId.Create(kind, key) : null,
            Headers = job.Headers.IsEmpty ? null : HeaderCodec.Read(job.Headers),
            Retention = TimeSpan.FromMilliseconds(job.KeepMs),
            MaxJobs = enqueue.Limit,
            TraceParent = NullIfEmpty(job.TraceParent),
            EnqueueId = job.AddId,
        };
        return new OutboxJob
        {
            FormatVersion = Version,
            Kind = ClaimIds.GetName(command.Work),
            Key = command.Key,
            Arguments = job.Arguments.ToStringUtf8(),
            Options = JsonSerializer.Serialize(options, OutboxJson.Default.OutboxJobOptions),
        };
    }

    /// <exception cref="SwarmException">The job is corrupt, or has an unknown version.</exception>
    public static ClaimCommand Read(OutboxJob job)
    {
        if (job.FormatVersion != Version)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the job has outbox format {job.FormatVersion}, from an incompatible version. Run the version that wrote it on all hosts"
            );
        }

        try
        {
            return Parse(job);
        }
        catch (Exception e) when (e is JsonException or ArgumentException)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the outbox job is corrupt: {UntrustedText.Sanitize(e.Message)}");
        }
    }

    private static ClaimCommand Parse(OutboxJob job)
    {
        // An oversized command could fail the whole call, including the other jobs in it.
        ByteString arguments = ByteString.CopyFromUtf8(job.Arguments);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(arguments.Length, ClaimLimits.MaxArgumentBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(job.Options.Length, ClaimLimits.MaxArgumentBytes);
        JsonDocument.Parse(arguments.Memory, new JsonDocumentOptions { MaxDepth = int.MaxValue }).Dispose();
        OutboxJobOptions options = JsonSerializer.Deserialize(job.Options, OutboxJson.Default.OutboxJobOptions)
            ?? throw new JsonException("The options are null.");
        ClaimCommand command = ParseId(JobId.Create(job.Kind, job.Key));
        command.Enqueue = new()
        {
            UniqueUntil = (ClaimCommand.Types.Uniqueness)options.UniqueUntil,
            ReplacesWaiting = options.OnConflict == OnConflict.Replace,
            After = options.After is null ? "" : ClaimIds.Of(ParseId(options.After)),
            Limit = options.MaxJobs,
            Job = new()
            {
                Arguments = arguments,
                IsKeyGenerated = options.IsKeyGenerated,
                Group = options.Group ?? "",
                Partition = options.Partition ?? "",
                Priority = options.Priority,
                DelayMs = (long)options.Delay.TotalMilliseconds,
                RunAtMs = options.RunAt?.ToUnixTimeMilliseconds() ?? 0,
                Headers = HeaderCodec.Write(options.Headers),
                KeepMs = (long)options.Retention.TotalMilliseconds,
                TraceParent = options.TraceParent ?? "",
                AddId = options.EnqueueId,
            },
        };
        return command;
    }

    private static ClaimCommand ParseId(string id) =>
        JobId.TryParse(id, out string? kind, out string? key)
            ? new ClaimCommand { Work = ClaimIds.OfWork(WorkKind.Job, kind), Key = key }
            : throw new JsonException($"'{id}' is not a job ID.");

    private static string? NullIfEmpty(string text) => text.Length == 0 ? null : text;
}

/// <summary>The JSON in <see cref="OutboxJob.Options"/>. Renaming a property or an enum member requires a new format version.</summary>
internal sealed class OutboxJobOptions
{
    public bool IsKeyGenerated { get; set; }

    public UniqueUntil UniqueUntil { get; set; }

    public OnConflict OnConflict { get; set; }

    public string? Group { get; set; }

    public string? Partition { get; set; }

    public int Priority { get; set; }

    public TimeSpan Delay { get; set; }

    public DateTimeOffset? RunAt { get; set; }

    public string? After { get; set; }

    public IReadOnlyDictionary<string, string>? Headers { get; set; }

    public TimeSpan Retention { get; set; }

    public uint MaxJobs { get; set; }

    public string? TraceParent { get; set; }

    public ulong EnqueueId { get; set; }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    UseStringEnumConverter = true
)]
[JsonSerializable(typeof(OutboxJobOptions))]
internal sealed partial class OutboxJson : JsonSerializerContext;
