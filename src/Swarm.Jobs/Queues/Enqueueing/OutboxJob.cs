// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A serialized job for an outbox table. Store each property in a column, unchanged. Immutable.</summary>
public sealed record OutboxJob
{
    /// <summary>Gets the format version, currently 1. <see cref="JobPipeline.RelayAsync"/> rejects unknown versions.</summary>
    public required int FormatVersion { get; init; }

    /// <summary>Gets the name of the job kind, at most 63 characters.</summary>
    public required string Kind { get; init; }

    /// <summary>Gets the key part of the job id, at most 256 characters.</summary>
    public required string Key { get; init; }

    /// <summary>Gets the job's arguments as JSON, at most 256 KiB in UTF-8.</summary>
    public required string Arguments { get; init; }

    /// <summary>Gets the job's options and headers as a JSON object.</summary>
    public required string Options { get; init; }
}
