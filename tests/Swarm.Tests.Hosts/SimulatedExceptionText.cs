// SPDX-License-Identifier: Apache-2.0
using Swarm.Jobs;

namespace Swarm.Tests.Hosts;

/// <summary>
/// Gives every exception the same stack trace. Real traces depend on the JIT compiler and would make runs nondeterministic.
/// </summary>
internal sealed class SimulatedExceptionText : ExceptionText
{
    protected override string? GetFrames(Exception error) => "   at Simulation.Run()";
}
