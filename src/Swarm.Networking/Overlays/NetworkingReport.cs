// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Overlays;

/// <summary>The changes that were applied to the kernel, and the errors.</summary>
/// <param name="Changes">One line of text for each change, with its namespace. Empty if the kernel already had the desired state.</param>
/// <param name="Failures">
/// The errors. All other changes were applied. <see cref="HostNetworking.Repair"/> tries the failed changes again.
/// </param>
public sealed record NetworkingReport(IReadOnlyList<string> Changes, IReadOnlyList<Exception> Failures)
{
    /// <summary>Whether there were no errors, so that the kernel has the desired state.</summary>
    public bool IsComplete => Failures.Count == 0;

    /// <summary>The lines of <see cref="Changes"/> that remove an IPVS destination. They can follow later, after its drain time.</summary>
    public IReadOnlyList<string> RemovedDestinations { get; init; } = [];
}
