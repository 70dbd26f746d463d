// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Agent.Tasks;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Agent.Internal;

/// <summary>An application-supplied metric whose value is the total for a service.</summary>
/// <param name="Name">The name used in the scaling target "metric=NAME:VALUE".</param>
/// <param name="Read">Reads the value.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ApplicationMetric(string Name, Func<CancellationToken, Task<double>> Read);
