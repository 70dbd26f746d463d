// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>A service that tells executor packages where their node keeps its files.</summary>
/// <param name="StateDirectory">The absolute path of the node's state directory.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record NodePaths(string StateDirectory);
