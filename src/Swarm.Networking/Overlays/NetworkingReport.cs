// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Overlays;

/// <summary>The outcome of reconciling the kernel with the desired state.</summary>
/// <param name="Changes">
/// A one-line description of each change, prefixed with its namespace. The list is empty if the kernel was already up to date.
/// </param>
/// <param name="Failures">
/// The errors encountered, which don't prevent other changes from being applied. <see cref="HostNetworking.Repair"/> retries the failed
/// changes.
/// </param>
public sealed record NetworkingReport(IReadOnlyList<string> Changes, IReadOnlyList<Exception> Failures)
{
    /// <summary>Gets whether the desired state was reached without errors.</summary>
    public bool IsComplete => Failures.Count == 0;

    /// <summary>
    /// Gets the entries in <see cref="Changes"/> that remove an IPVS destination. Draining can defer a removal to a later report.
    /// </summary>
    public IReadOnlyList<string> RemovedDestinations { get; init; } = [];
}
