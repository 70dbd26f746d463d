// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.IO.Compression;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Swarm.EndToEnd.Testing;

/// <summary>
/// A local registry that serves a stand-in for Microsoft's base image, so that container builds work offline. The image is assembled from
/// this machine's busybox, C library and OpenSSL.
/// </summary>
public sealed partial class BaseImageRegistry : IAsyncDisposable
{
    private const string ManifestType = "application/vnd.docker.distribution.manifest.v2+json";

    private const int AppUser = 1654;

    private static readonly string[] RuntimeVariables =
    [
        "PATH=/usr/share/dotnet:/bin",
        $"APP_UID={AppUser}",
        "ASPNETCORE_HTTP_PORTS=8080",
        "DOTNET_RUNNING_IN_CONTAINER=true",
        "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=true",
    ];

    private readonly Dictionary<string, (string Type, byte[] Content)> _files = new(StringComparer.Ordinal);
    private readonly WebApplication _app;

    private BaseImageRegistry(int port)
    {
        Image = $"localhost:{port}/base:1";
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.ListenLocalhost(port));
        _app = builder.Build();
        _app.Run(SendAsync);
    }

    /// <summary>Gets the image reference.</summary>
    public string Image { get; }

    /// <summary>Starts the registry.</summary>
    /// <param name="withRuntime">
    /// Whether to include the local .NET runtime, along with the ASP.NET Core image's user and environment variables.
    /// </param>
    public static async Task<BaseImageRegistry> StartAsync(bool withRuntime = false)
    {
        var registry = new BaseImageRegistry(TestPorts.Take());
        registry.AddImage(await CreateLayerAsync(withRuntime), withRuntime ? RuntimeVariables : []);
        await registry._app.StartAsync();
        return registry;
    }

    /// <summary>Saves the image with the runtime as an archive for <c>docker import</c>, and returns its environment variables.</summary>
    public static async Task<IEnumerable<string>> SaveRuntimeAsync(string path)
    {
        await File.WriteAllBytesAsync(path, await CreateLayerAsync(withRuntime: true));
        return RuntimeVariables;
    }

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private async Task SendAsync(HttpContext http)
    {
        if (!_files.TryGetValue(http.Request.Path.Value ?? "", out (string Type, byte[] Content) file))
        {
            http.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        http.Response.ContentType = file.Type;
        http.Response.ContentLength = file.Content.Length;
        http.Response.Headers["Docker-Content-Digest"] = Digest(file.Content);
        if (HttpMethods.IsGet(http.Request.Method))
        {
            await http.Response.Body.WriteAsync(file.Content);
        }
    }

    private void AddImage(byte[] layer, string[] variables)
    {
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Fastest, leaveOpen: true))
        {
            gzip.Write(layer);
        }

        var config = new JsonObject
        {
            ["architecture"] = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? "arm64" : "amd64",
            ["os"] = "linux",
            ["config"] = new JsonObject { ["Env"] = new JsonArray([.. variables.Select(static variable => JsonValue.Create(variable))]) },
            ["history"] = new JsonArray(new JsonObject { ["created_by"] = "a test" }),
            ["rootfs"] = new JsonObject { ["type"] = "layers", ["diff_ids"] = new JsonArray(Digest(layer)) },
        };
        var manifest = new JsonObject
        {
            ["schemaVersion"] = 2,
            ["mediaType"] = ManifestType,
            ["config"] = AddBlob("application/vnd.docker.container.image.v1+json", Encoding.UTF8.GetBytes(config.ToJsonString())),
            ["layers"] = new JsonArray(AddBlob("application/vnd.docker.image.rootfs.diff.tar.gzip", packed.ToArray())),
        };
        byte[] text = Encoding.UTF8.GetBytes(manifest.ToJsonString());
        _files["/v2/"] = ("application/json", "{}"u8.ToArray());
        _files["/v2/base/manifests/1"] = _files[$"/v2/base/manifests/{Digest(text)}"] = (ManifestType, text);
    }

    private JsonObject AddBlob(string type, byte[] content)
    {
        _files[$"/v2/base/blobs/{Digest(content)}"] = ("application/octet-stream", content);
        return new JsonObject
        {
            ["mediaType"] = type,
            ["size"] = content.Length,
            ["digest"] = Digest(content),
        };
    }

    private static async Task<byte[]> CreateLayerAsync(bool withRuntime)
    {
        // .NET loads OpenSSL at run time, so also include the libraries that the openssl executable links to.
        string runtime = Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "libcoreclr.so");
        ToolResult libraries = (await Tool.RunProgramAsync("ldd", null, runtime, "/usr/bin/openssl")).Succeeded();
        using var tar = new MemoryStream();
        await using (var writer = new TarWriter(tar, leaveOpen: true))
        {
            foreach (string library in LibraryPath().Matches(libraries.Output).Select(static m => m.Groups[1].Value).Distinct())
            {
                await AddFileAsync(writer, library, library[1..]);
            }

            await AddFileAsync(writer, "/bin/busybox", "bin/busybox");
            await writer.WriteEntryAsync(new PaxTarEntry(TarEntryType.SymbolicLink, "bin/sh") { LinkName = "busybox" });
            await writer.WriteEntryAsync(new PaxTarEntry(TarEntryType.SymbolicLink, "bin/wget") { LinkName = "busybox" });
            await writer.WriteEntryAsync(new PaxTarEntry(TarEntryType.SymbolicLink, "var/run") { LinkName = "/run" });
            await writer.WriteEntryAsync(new PaxTarEntry(TarEntryType.Directory, "tmp/") { Mode = (UnixFileMode)0b1_111_111_111 });
            using var users = new MemoryStream("root:x:0:0::/:/bin/sh\napp:x:1654:1654::/home/app:/bin/sh\n"u8.ToArray());
            await writer.WriteEntryAsync(new PaxTarEntry(TarEntryType.RegularFile, "etc/passwd") { DataStream = users });
            await (withRuntime ? AddRuntimeAsync(writer) : Task.CompletedTask);
        }

        return tar.ToArray();
    }

    private static async Task AddRuntimeAsync(TarWriter writer)
    {
        string root = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", ".."));
        string[] folders = [Path.Combine(root, "host"), Path.Combine(root, "shared")];
        foreach (
            string file in folders
                .SelectMany(static f => Directory.GetFiles(f, "*", SearchOption.AllDirectories))
                .Append(Path.Combine(root, "dotnet"))
        )
        {
            await AddFileAsync(writer, file, $"usr/share/dotnet/{Path.GetRelativePath(root, file)}");
        }

        await writer.WriteEntryAsync(new PaxTarEntry(TarEntryType.Directory, "home/app/") { Uid = AppUser, Gid = AppUser });
    }

    private static Task AddFileAsync(TarWriter writer, string path, string name)
    {
        // Resolve symbolic links, because TarWriter would store the link instead of its target.
        string file = File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path;
        return writer.WriteEntryAsync(file, name);
    }

    private static string Digest(byte[] data) => "sha256:" + Convert.ToHexStringLower(SHA256.HashData(data));

    [GeneratedRegex(@"(?:=> |^\s+)(/\S+) \(0x", RegexOptions.Multiline)]
    private static partial Regex LibraryPath();
}
