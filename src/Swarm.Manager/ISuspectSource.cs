// SPDX-License-Identifier: Apache-2.0
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Implemented by a <see cref="ManagerFeature"/>'s controller whose work can crash the process. The orchestrator keeps
/// in-process replicas suspected of causing crashes apart from the feature's suspect work, so that the next crash identifies the culprit.
/// </summary>
public interface ISuspectSource : IController
{
    /// <summary>Starts any suspects that take priority over replicas, and then reports where the feature's suspects are running.</summary>
    /// <remarks>
    /// Called at least once a second while any replica is a suspect, possibly before the first <see cref="IController.Reconcile"/>.
    /// The same rules apply as for that method, and an exception restarts the controller.
    /// </remarks>
    /// <param name="context">The current turn, without due timers. Valid during the call.</param>
    /// <param name="nodes">Receives the report. Valid during the call.</param>
    /// <returns>
    /// False if the report is incomplete, for example while the controller is loading its state. Suspect replicas then wait for up to
    /// 5 minutes, as they do while the controller is failing.
    /// </returns>
    bool TryReportSuspects(IControllerContext context, SuspectNodes nodes);
}
