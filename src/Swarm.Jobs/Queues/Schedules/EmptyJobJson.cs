// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;

namespace Swarm.Jobs;

/// <summary>The placeholder job for a handler that takes no arguments.</summary>
internal sealed record EmptyJob;

[JsonSerializable(typeof(EmptyJob))]
internal sealed partial class EmptyJobJson : JsonSerializerContext;
