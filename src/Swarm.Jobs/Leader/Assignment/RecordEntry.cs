// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// The controller's view of a schedule, batch or rate limit usage record, replaced whenever the resource changes. Not thread-safe.
/// </summary>
/// <param name="Id">The resource id.</param>
/// <param name="Work">The queue that its storage is charged to.</param>
/// <param name="Bytes">The resource size.</param>
internal abstract record RecordEntry(string Id, WorkIndex Work, int Bytes)
{
    public static readonly IComparer<RecordEntry> ByDue = Comparer<RecordEntry>.Create(
        static (a, b) => a.Due != b.Due ? Nullable.Compare(a.Due, b.Due) : string.CompareOrdinal(a.Id, b.Id)
    );

    /// <summary>Gets the time when the controller removes the resource, or null if it does not expire.</summary>
    public DateTimeOffset? Due { get; init; }

    public sealed record Schedule(string Id, WorkIndex Work, int Bytes, string ScheduleId) : RecordEntry(Id, Work, Bytes);

    public sealed record Batch(string Id, WorkIndex Work, int Bytes) : RecordEntry(Id, Work, Bytes);

    public sealed record RateUse(string Id, WorkIndex Work, int Bytes, string? Partition, uint Count) : RecordEntry(Id, Work, Bytes)
    {
        /// <summary>Gets or sets the clock drift at the time <see cref="Due"/> was calculated.</summary>
        public TimeSpan Drift { get; set; }
    }
}
