// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using Swarm.Api;
using Swarm.Client.Images;
using Swarm.Core.Internal;

namespace Swarm.Client.Internal;

/// <summary>A platform on which an image runs. Immutable.</summary>
/// <param name="Os">The operating system, for example <c>linux</c>.</param>
/// <param name="Architecture">The CPU architecture, for example <c>amd64</c> or <c>arm</c>.</param>
/// <param name="Variant">The architecture variant, such as <c>v7</c>, or an empty string.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ImagePlatform(string Os, string Architecture, string Variant);
