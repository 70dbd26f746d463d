// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Deque.AxeCore.Commons;
using PuppeteerSharp;

namespace Swarm.DashboardPage.Tests.Browsing;

/// <summary>A tab of the browser. Its methods do what a user does: look, click and type. They wait until the page is ready for it.</summary>
/// <remarks>
/// Methods of the library that wait inside the page create functions from texts. The content security policy of the page forbids this.
/// </remarks>
internal sealed class Tab : IAsyncDisposable
{
    private const string Find = """
        (selector, text) => [...document.querySelectorAll(selector)]
          .find(element => element.checkVisibility({ visibilityProperty: true }) && !element.disabled && element.textContent.includes(text))
        """;

    // Gets the middle of an element. The page can move before the click arrives, or a dialog can cover it. Such a click has no effect.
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

    /// <summary>Gets the errors of the scripts, the missing files, and what the content security policy has rejected.</summary>
    public IReadOnlyCollection<string> Errors => _errors;

    /// <summary>Gets the addresses of the page and its frames.</summary>
    public IEnumerable<string> Frames => _page.Frames.Select(static f => f.Url);

    /// <summary>Opens a page.</summary>
    /// <param name="chromium">The browser.</param>
    /// <param name="screen">The screen. Default: <see cref="Screens.Laptop"/>.</param>
    /// <param name="isDark">True if the user prefers dark colors.</param>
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
    /// <exception cref="InvalidOperationException">The browser has ended. The message contains the reason.</exception>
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

    /// <summary>Waits until an element with a text is visible.</summary>
    /// <param name="selector">A CSS selector.</param>
    /// <param name="text">A part of the text.</param>
    public Task SeeAsync(string selector, string text = "") =>
        UntilAsync($"{selector} with '{text}' is visible", $"({Find})(selector, text) !== undefined", selector, text);

    /// <summary>Waits until no element with a text is visible.</summary>
    public Task SeeNoneAsync(string selector, string text = "") =>
        UntilAsync($"{selector} with '{text}' is not visible", $"({Find})(selector, text) === undefined", selector, text);

    /// <summary>Waits until an expression is true in the page.</summary>
    /// <param name="what">The condition in words, for the error.</param>
    /// <param name="expression">An expression in JavaScript.</param>
    public Task WaitAsync(string what, string expression) =>
        Eventually.TrueAsync(what, () => CheckAsync($"() => {expression}"), DescribeAsync);

    /// <summary>Clicks an element with a text, until a click has reached it.</summary>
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

    /// <summary>Types a text.</summary>
    public Task TypeAsync(string text) => _page.Keyboard.TypeAsync(text);

    /// <summary>Presses a key, for example <c>Enter</c> or <c>ArrowDown</c>.</summary>
    public Task PressAsync(string key) => _page.Keyboard.PressAsync(key);

    /// <summary>Goes to another page of the dashboard, and waits until all its parts are loaded.</summary>
    /// <returns>The time for this, in milliseconds.</returns>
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

    /// <summary>Moves the reader to another time zone.</summary>
    public async Task TravelAsync(string timeZone)
    {
        await _page.EmulateTimezoneAsync(timeZone);
        await _page.ReloadAsync();
    }

    /// <summary>Finds everything that people with disabilities cannot use, by the rules of WCAG 2.2 AA.</summary>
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

    /// <summary>Saves a picture of the visible part of the page.</summary>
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

        // A click that opens another page has arrived, too.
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
            // The browser opens another page now.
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

    // The page shows the errors of the API to the user.
    private void Keep(ConsoleMessage message)
    {
        if (message.Type == ConsoleType.Error && message.Location?.URL?.Contains("/api/", StringComparison.Ordinal) != true)
        {
            _errors.Enqueue($"{message.Text} {message.Location?.URL}");
        }
    }
}
