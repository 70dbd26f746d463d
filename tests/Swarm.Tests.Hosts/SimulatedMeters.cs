// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;

namespace Swarm.Tests.Hosts;

/// <summary>
/// Creates the meters of simulated nodes, which nobody disposes after a crash. .NET references each meter, and so its complete node, until
/// the meter is disposed.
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
