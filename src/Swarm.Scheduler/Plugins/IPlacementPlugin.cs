// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>A plugin that influences which node a task is placed on.</summary>
/// <remarks>
/// <para>Implement at least one of <see cref="IFilterPlugin"/>, <see cref="IScorePlugin"/> and <see cref="IReservePlugin"/>. The
/// terminology follows the Kubernetes scheduling framework.</para>
/// <para>A plugin must be pure: it must not use the clock, I/O or randomness, modify its arguments or keep state between calls. Register
/// the same plugins on every manager, since any of them can become the leader. A manager never calls a plugin concurrently, and reads its
/// properties once at startup.</para>
/// </remarks>
public interface IPlacementPlugin
{
    /// <summary>Gets the plugin name, which appears in errors and pending reasons.</summary>
    /// <value>A unique name of 1 to 63 lowercase letters, digits and hyphens, such as "cheap-nodes".</value>
    string Name { get; }
}
