// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store.Writer;

/// <summary>
/// Observes the controllers for metrics. The state machine calls these methods, but its decisions never depend on them.
/// </summary>
internal interface IControllerObserver
{
    /// <summary>A controller starts to run.</summary>
    void Started();

    /// <summary>The controller has ended its run.</summary>
    void Ended(string controller);

    /// <summary>A controller counted an event. See <see cref="IControllerContext.CountEvent"/>.</summary>
    void Counted(string controller, string name);
}
