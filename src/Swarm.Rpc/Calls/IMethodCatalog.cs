// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;

namespace Swarm.Rpc.Internal;

/// <summary>A service list that can bind one method at a time, so that a listener need not enumerate it. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IMethodCatalog
{
    /// <summary>Creates a definition that contains only the given method, or returns null if no service has it.</summary>
    /// <param name="method">The full name: <c>/package.Service/Method</c>.</param>
    ServerServiceDefinition? BindMethod(string method);
}
