// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Networking.Internal;

/// <summary>The failure that belongs to an <see cref="UnpublishedPort"/>.</summary>
/// <param name="message">The port and the reason.</param>
/// <param name="innerException">The error of the socket. Null if there is none.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class UnpublishedPortException(string message, Exception? innerException) : IOException(message, innerException);
