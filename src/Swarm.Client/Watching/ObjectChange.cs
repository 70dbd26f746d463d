// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>A change to a cluster object. Immutable.</summary>
/// <typeparam name="T">The object type, such as a service or task.</typeparam>
/// <param name="Kind">The kind of change.</param>
/// <param name="Value">The object after the change, or its last state if it was removed. Do not modify it.</param>
/// <param name="Previous">The object before an update, or null for other kinds of change. Do not modify it.</param>
public sealed record ObjectChange<T>(ObjectChangeKind Kind, T Value, T? Previous = null)
    where T : class;
