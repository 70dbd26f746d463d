// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;

namespace Swarm.Hosting;

/// <summary>A job without arguments. A schedule of <c>AddSchedule</c> adds one at each planned time. Immutable.</summary>
public sealed record EmptyJob;

[JsonSerializable(typeof(EmptyJob))]
internal sealed partial class EmptyJobJson : JsonSerializerContext;
