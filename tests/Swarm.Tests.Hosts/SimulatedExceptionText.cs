// SPDX-License-Identifier: Apache-2.0
using Swarm.Jobs;

namespace Swarm.Tests.Hosts;

/// <summary>Gives each exception the same frame. The real ones depend on the JIT compiler, so a run could not be repeated.</summary>
internal sealed class SimulatedExceptionText : ExceptionText
{
    protected override string? GetFrames(Exception error) => "   at Simulation.Run()";
}
