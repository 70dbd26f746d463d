// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Compose;

/// <summary>An object that a stack uses but does not own, marked <c>external: true</c> in the Compose file. Immutable.</summary>
/// <param name="Kind">The kind: network, secret or config.</param>
/// <param name="Name">The name of the object in the cluster.</param>
internal sealed record StackReference(ObjectKind Kind, string Name);
