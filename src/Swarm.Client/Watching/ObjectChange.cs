// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>A change of a stored object. Immutable.</summary>
/// <typeparam name="T">The type of the object, for example a service or a task.</typeparam>
/// <param name="Kind">The kind of the change.</param>
/// <param name="Value">The object after the change. For a removed object, its last state. Do not change it.</param>
/// <param name="Previous">The object before an update. Null for other kinds of changes. Do not change it.</param>
public sealed record ObjectChange<T>(ObjectChangeKind Kind, T Value, T? Previous = null)
    where T : class;
