// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Describes a change that <see cref="UnlockKeyWatch"/> made to a manager's keys.</summary>
/// <param name="WasLocked">True if the manager was locked before the change.</param>
/// <param name="IsLocked">
/// True if the manager is now locked. A newly locked manager should renew its certificate, because its private keys were previously stored
/// unencrypted.
/// </param>
internal readonly record struct UnlockKeyChange(bool WasLocked, bool IsLocked);
