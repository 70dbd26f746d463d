// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.StaticFiles;
using Microsoft.Net.Http.Headers;

namespace Swarm.Dashboard.Http;

/// <summary>Serves the dashboard's static files from embedded resources. Thread-safe.</summary>
internal static class PageFiles
{
    private const string Prefix = "page/";
    private const string StartPage = "index.html";

    private static readonly FileExtensionContentTypeProvider _types = new();

    // The files are embedded, so the module version ID works as an ETag.
    private static readonly EntityTagHeaderValue _version = new($"\"{typeof(PageFiles).Module.ModuleVersionId:N}\"");

    /// <summary>Serves the file named by the <c>file</c> route value.</summary>
    public static Task SendAsync(HttpContext http)
    {
        string path = http.Request.RouteValues["file"] as string ?? "";
        if (path.Length == 0 && !http.Request.Path.Value!.EndsWith('/'))
        {
            // The page's relative URLs need a trailing slash. The redirect is relative too, because a proxy may have stripped a path
            // prefix.
            string own = (http.Request.PathBase + http.Request.Path).ToUriComponent();
            http.Response.Redirect($"./{own[(own.LastIndexOf('/') + 1)..]}/{http.Request.QueryString}");
            return Task.CompletedTask;
        }

        return SendAsync(http, Prefix + (path.Length == 0 ? StartPage : path));
    }

    /// <summary>Serves an embedded resource.</summary>
    public static async Task SendAsync(HttpContext http, string resource)
    {
        ApiResponse.Protect(http.Response);
        if (typeof(PageFiles).Assembly.GetManifestResourceStream(resource) is not { } content)
        {
            await ApiResponse.WriteErrorAsync(http, StatusCodes.Status404NotFound, $"{http.Request.Path} was not found");
            return;
        }

        string type = _types.TryGetContentType(resource, out string? known) ? known : "application/octet-stream";
        type = type.StartsWith("text/", StringComparison.Ordinal) ? type + "; charset=utf-8" : type;
        http.Response.Headers.CacheControl = "no-cache";
        await TypedResults.Stream(content, type, entityTag: _version).ExecuteAsync(http);
    }
}
