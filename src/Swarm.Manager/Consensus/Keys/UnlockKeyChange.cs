// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager.Internal;

/// <summary>The effect of <see cref="UnlockKeyWatch"/> on the keys of a manager.</summary>
/// <param name="WasLocked">True if the manager was locked before the change.</param>
/// <param name="IsLocked">True if the manager is locked now. If it was not locked before, its private keys were stored without encryption.
/// Then the manager should get a new certificate.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct UnlockKeyChange(bool WasLocked, bool IsLocked);
