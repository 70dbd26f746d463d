// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;

namespace Swarm.Jobs;

[JsonSerializable(typeof(EmptyJob))]
internal sealed partial class EmptyJobJson : JsonSerializerContext;
