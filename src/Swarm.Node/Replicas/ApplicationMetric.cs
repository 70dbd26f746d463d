// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>An application-supplied metric whose value is the total for a service.</summary>
/// <param name="Name">The name used in the scaling target "metric=NAME:VALUE".</param>
/// <param name="Read">Reads the value.</param>
internal sealed record ApplicationMetric(string Name, Func<CancellationToken, Task<double>> Read);
