// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>What the controller needs of a schedule, a batch or a use of a rate. A change of the resource replaces the entry. Not thread-safe.</summary>
/// <param name="Id">The id of the resource.</param>
/// <param name="Work">The queue whose space it uses.</param>
/// <param name="Bytes">Its size.</param>
internal abstract record RecordEntry(string Id, WorkIndex Work, int Bytes)
{
    public static readonly IComparer<RecordEntry> ByDue = Comparer<RecordEntry>.Create(
        static (a, b) => a.Due != b.Due ? Nullable.Compare(a.Due, b.Due) : string.CompareOrdinal(a.Id, b.Id)
    );

    /// <summary>Gets the time at which the controller removes the resource. Null if it stays.</summary>
    public DateTimeOffset? Due { get; init; }

    public sealed record Schedule(string Id, WorkIndex Work, int Bytes, string ScheduleId) : RecordEntry(Id, Work, Bytes);

    public sealed record Batch(string Id, WorkIndex Work, int Bytes) : RecordEntry(Id, Work, Bytes);

    public sealed record RateUse(string Id, WorkIndex Work, int Bytes, string? Partition, uint Count) : RecordEntry(Id, Work, Bytes)
    {
        /// <summary>Gets or sets the drift of the clock for which <see cref="Due"/> is right.</summary>
        public TimeSpan Drift { get; set; }
    }
}
