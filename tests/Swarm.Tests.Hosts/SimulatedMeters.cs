// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;

namespace Swarm.Tests.Hosts;

/// <summary>
/// Tracks a simulated node's meters so that they can be disposed after a crash. The runtime keeps an undisposed meter alive, and with it
/// the entire node.
/// </summary>
internal sealed class SimulatedMeters : IMeterFactory
{
    private readonly List<Meter> _meters = [];

    public Meter Create(MeterOptions options)
    {
        options.Scope = this;
        var meter = new Meter(options);
        _meters.Add(meter);
        return meter;
    }

    public void Dispose() => _meters.ForEach(static meter => meter.Dispose());
}
