// SPDX-License-Identifier: Apache-2.0
using Swarm.Scheduler;

namespace Swarm.Samples.Placement;

/// <summary>Rejects machines whose temperature is above 80 °C or unknown.</summary>
internal sealed class TemperatureFilter : IFilterPlugin
{
    public const string Label = "celsius";

    public string Name => "temperature";

    public string? Filter(PlacementContext context, NodeInfo node) =>
        int.TryParse(node.GetLabel(Label), out int celsius) && celsius <= 80 ? null : "too hot";
}
