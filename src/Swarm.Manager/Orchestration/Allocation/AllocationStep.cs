// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Store;

namespace Swarm.Orchestration.Allocation;

/// <summary>The next step for an object. The default value means that the object needs nothing.</summary>
/// <param name="Subject">The object.</param>
/// <param name="Write">Writes the change. Null if nothing changes.</param>
/// <param name="Shortage">The reason why the object must wait. Null if it has everything.</param>
/// <param name="Warning">A problem to report. Null if there is none.</param>
internal readonly record struct AllocationStep(
    IStoreObject? Subject, Action<IStoreTransaction>? Write = null, Shortage? Shortage = null, string? Warning = null);
