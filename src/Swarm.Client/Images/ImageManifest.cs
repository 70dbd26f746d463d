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

/// <summary>The manifest of an image in a registry. Immutable.</summary>
/// <param name="MediaType">The format of the manifest, for example <c>application/vnd.oci.image.index.v1+json</c>.</param>
/// <param name="Digest">The digest, which identifies the exact content of the image: <c>sha256:…</c>.</param>
/// <param name="Size">The manifest size in bytes, excluding layers.</param>
/// <param name="Platforms">The platforms that the image supports, or an empty list if unknown.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ImageManifest(string MediaType, string Digest, long Size, IReadOnlyList<ImagePlatform> Platforms);
