// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Networking.Internal;

/// <summary>The error reported for an <see cref="UnpublishedPort"/>.</summary>
/// <param name="message">A message giving the port and the reason.</param>
/// <param name="innerException">The underlying socket error, if any.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class UnpublishedPortException(string message, Exception? innerException) : IOException(message, innerException);
