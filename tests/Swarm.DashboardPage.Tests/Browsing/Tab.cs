// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Deque.AxeCore.Commons;
using PuppeteerSharp;

namespace Swarm.DashboardPage.Tests.Browsing;

/// <summary>A browser tab. Its methods look, click and type like a user, waiting until the page is ready for each action.</summary>
/// <remarks>The library's in-page wait methods build functions from strings, which the page's content security policy forbids.</remarks>
internal sealed class Tab : IAsyncDisposable
{
    private const string Find = """
        (selector, text) => [...document.querySelectorAll(selector)]
          .find(element => element.checkVisibility({ visibilityProperty: true }) && !element.disabled && element.textContent.includes(text))
        """;

    // Finds the center of an element. The click misses if the page shifts before it lands, or if a dialog covers the element.
    private const string Aim = $$"""
        (selector, text) => {
          const element = ({{Find}})(selector, text);
          if (!element) return null;
          window.aim?.abort();
          const aim = window.aim = new AbortController();
          addEventListener('click', event => {
            if (element.contains(event.target)) return aim.abort();
            event.preventDefault();
            event.stopImmediatePropagation();
          }, { capture: true, signal: aim.signal });
          element.scrollIntoView({ block: 'center', behavior: 'instant' });
          const [at] = element.getClientRects();
          return [at.x + at.width / 2, at.y + at.height / 2];
        }
        """;

    private static readonly Lazy<string> AccessibilityRules = new(static () => new BundledAxeScriptProvider().GetScript());

    private readonly IPage _page;
    private readonly ConcurrentQueue<string> _errors = new();

    private Tab(IPage page)
    {
        _page = page;
        page.PageError += (_, e) => _errors.Enqueue(e.Message);
        page.Console += (_, e) => Keep(e.Message);
    }

    /// <summary>Gets script errors, missing files and content security policy violations.</summary>
    public IReadOnlyCollection<string> Errors => _errors;

    /// <summary>Gets the URLs of the page and its frames.</summary>
    public IEnumerable<string> Frames => _page.Frames.Select(static f => f.Url);

    /// <summary>Opens a page in a new tab. The default screen is <see cref="Screens.Laptop"/>.</summary>
    public static async Task<Tab> OpenAsync(Chromium chromium, string address, ViewPortOptions? screen = null, bool isDark = false)
    {
        IBrowser browser = await chromium.GetAsync();
        IPage page = await browser.NewPageAsync();
        var tab = new Tab(page);
        page.DefaultTimeout = page.DefaultNavigationTimeout = (int)TestLimits.Hang.TotalMilliseconds;
        await page.SetViewportAsync(screen ?? Screens.Laptop);
        await page.EmulateMediaFeaturesAsync([
            new MediaFeatureValue { MediaFeature = MediaFeature.PrefersColorScheme, Value = isDark ? "dark" : "light" },
            new MediaFeatureValue { MediaFeature = MediaFeature.PrefersReducedMotion, Value = "reduce" },
        ]);
        await page.GoToAsync(address, WaitUntilNavigation.DOMContentLoaded);
        return tab;
    }

    /// <summary>Runs a function in the page.</summary>
    /// <exception cref="InvalidOperationException">The browser has exited. The message says why.</exception>
    public async Task<T> RunAsync<T>(string function, params object[] arguments)
    {
        try
        {
            return await _page.EvaluateFunctionAsync<T>(function, arguments);
        }
        catch (TargetClosedException e) when (!_page.Browser.IsConnected)
        {
            throw new InvalidOperationException(await Chromium.DescribeEndAsync(_page.Browser), e);
        }
    }

    /// <summary>Waits until an element that matches the CSS selector and contains the text is visible.</summary>
    public Task SeeAsync(string selector, string text = "") =>
        UntilAsync($"{selector} with '{text}' is visible", $"({Find})(selector, text) !== undefined", selector, text);

    /// <summary>Waits until no visible element matches the CSS selector and contains the text.</summary>
    public Task SeeNoneAsync(string selector, string text = "") =>
        UntilAsync($"{selector} with '{text}' is not visible", $"({Find})(selector, text) === undefined", selector, text);

    /// <summary>Waits until an expression is true in the page.</summary>
    /// <param name="what">A description of the condition, for the failure message.</param>
    /// <param name="expression">A JavaScript expression.</param>
    public Task WaitAsync(string what, string expression) =>
        Eventually.TrueAsync(what, () => CheckAsync($"() => {expression}"), DescribeAsync);

    /// <summary>Clicks the element that contains the text, retrying until a click lands on it.</summary>
    public async Task ClickAsync(string selector, string text = "")
    {
        await SeeAsync(selector, text);
        await Eventually.TrueAsync($"a click reaches {selector} with '{text}'", () => TryClickAsync(selector, text), DescribeAsync);
    }

    /// <summary>Replaces the text of a field.</summary>
    public async Task FillAsync(string selector, string text)
    {
        await SeeAsync(selector);
        await _page.EvaluateFunctionAsync(
            "selector => { const field = document.querySelector(selector); field.focus(); field.select(); }",
            selector
        );
        await TypeAsync(text);
    }

    public Task TypeAsync(string text) => _page.Keyboard.TypeAsync(text);

    /// <summary>Presses a key, for example <c>Enter</c> or <c>ArrowDown</c>.</summary>
    public Task PressAsync(string key) => _page.Keyboard.PressAsync(key);

    /// <summary>Navigates to another dashboard page and waits until it has fully loaded.</summary>
    /// <returns>The load time, in milliseconds.</returns>
    public Task<double> ShowAsync(string page) =>
        RunAsync<double>(
            """
            async page => {
              const start = performance.now();
              const frame = () => new Promise(requestAnimationFrame);
              if (location.hash !== `#/${page}`) {
                const changed = new Promise(resolve => addEventListener('hashchange', resolve, { once: true }));
                location.hash = `#/${page}`;
                await changed;
              }
              do {
                await frame();
                await frame();
              } while (!document.querySelector('h1') || /Loading…/.test(document.querySelector('main').textContent));
              return performance.now() - start;
            }
            """,
            page
        );

    /// <summary>Changes the browser's time zone.</summary>
    public async Task TravelAsync(string timeZone)
    {
        await _page.EmulateTimezoneAsync(timeZone);
        await _page.ReloadAsync();
    }

    /// <summary>Finds accessibility violations according to WCAG 2.2 AA.</summary>
    public async Task<string[]> FindBarriersAsync()
    {
        await _page.EvaluateExpressionAsync(AccessibilityRules.Value + "; 0");
        return await RunAsync<string[]>(
            """
            async () => {
              const rules = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'];
              const { violations } = await axe.run({ exclude: [['.cells']] }, { runOnly: rules, resultTypes: ['violations'] });
              return violations.flatMap(rule => rule.nodes.map(node => `${rule.id}: ${node.html.slice(0, 200)} ${node.failureSummary}`));
            }
            """
        );
    }

    /// <summary>Saves a screenshot of the viewport.</summary>
    public async Task SaveAsync(string file)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        byte[] picture = await _page.ScreenshotDataAsync(new ScreenshotOptions { Type = ScreenshotType.Png });
        await File.WriteAllBytesAsync(file, picture);
    }

    public async ValueTask DisposeAsync() => await _page.CloseAsync();

    private Task UntilAsync(string what, string condition, string selector, string text) =>
        Eventually.TrueAsync(what, () => CheckAsync($"(selector, text) => {condition}", selector, text), DescribeAsync);

    private async Task<bool> TryClickAsync(string selector, string text)
    {
        if (await RunAsync<decimal[]?>(Aim, selector, text) is not [decimal x, decimal y])
        {
            return false;
        }

        await _page.Mouse.ClickAsync(x, y);

        // A click that navigated away also counts as having landed.
        return !await CheckAsync("() => window.aim?.signal.aborted === false");
    }

    private async Task<bool> CheckAsync(string function, params object[] arguments)
    {
        try
        {
            return await RunAsync<bool>(function, arguments);
        }
        catch (PuppeteerException e) when (e.Message.Contains("context", StringComparison.OrdinalIgnoreCase))
        {
            // The browser is navigating to another page.
            return false;
        }
    }

    private async Task<string> DescribeAsync()
    {
        string file = Path.Combine(Tool.Root, "artifacts", "dashboard", "failed.png");
        await SaveAsync(file);
        string text = await RunAsync<string>("() => `${location.href}\\n${document.body.innerText}`");
        return $"{text[..Math.Min(text.Length, 4000)]}\nErrors: {string.Join('\n', _errors)}\nPicture: {file}";
    }

    // API errors are ignored here because the page shows them to the user.
    private void Keep(ConsoleMessage message)
    {
        if (message.Type == ConsoleType.Error && message.Location?.URL?.Contains("/api/", StringComparison.Ordinal) != true)
        {
            _errors.Enqueue($"{message.Text} {message.Location?.URL}");
        }
    }
}
