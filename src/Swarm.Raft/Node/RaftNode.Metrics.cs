// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using System.Globalization;

namespace Swarm.Raft;

/// <summary>The metrics of this member. <see cref="RaftMeter"/> publishes them.</summary>
public sealed partial class RaftNode
{
    private ulong _observedElection;

    /// <summary>The labels of all metrics of this member.</summary>
    internal KeyValuePair<string, object?>[] Labels => field ??=
    [
        new("swarm.raft.group", _options.Group),
        new("swarm.raft.member", Id.ToString(CultureInfo.InvariantCulture)),
    ];

    internal int WaitingRequests => Volatile.Read(ref _waiting);

    internal long? BytesOnDisk => _storage.BytesOnDisk;

    private void RecordTime(Histogram<double> histogram, long started) =>
        histogram.Record(_time.GetElapsedTime(started).TotalSeconds, Labels);

    private void RecordElection(ulong leader, ulong term)
    {
        // A term has at most one leader.
        if (leader != 0 && term != _observedElection)
        {
            _observedElection = term;
            RaftMeter.Elections.Add(1, Labels);
        }
    }
}
