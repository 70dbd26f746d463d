// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>A rule that takes part in the selection of nodes.</summary>
/// <remarks>
/// <para>
/// Implement at least one of <see cref="IFilterPlugin"/>, <see cref="IScorePlugin"/> and <see cref="IReservePlugin"/>. Kubernetes'
/// scheduling framework has the same terms.
/// </para>
/// <para>
/// A plugin is a pure function. It uses no clock, no I/O and no random numbers, it does not modify its arguments, and it keeps no data
/// between two calls. Register the same plugins on all managers, because each of them can become the leader. One manager calls a plugin
/// from one thread at a time. Properties are read once, at startup.
/// </para>
/// </remarks>
public interface IPlacementPlugin
{
    /// <summary>Gets the name. Errors and the reasons of pending tasks contain it.</summary>
    /// <value>1 to 63 lower-case letters, digits and hyphens, such as "cheap-nodes". No other plugin can have the same name.</value>
    string Name { get; }
}
